// The jobs of ../kafka/load.py with kafkajs.
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import kafkajs from "kafkajs";

const { bootstrap, pause_ms: pause, jobs } = JSON.parse(process.argv[2]);
const logCreator = () => (entry) => console.error(JSON.stringify(entry.log));
let isGoing = true;

class Worker {
  constructor({ name, topic, group, settings }) {
    Object.assign(this, { name, topic, group });
    this.kafka = new kafkajs.Kafka({ brokers: bootstrap.split(","), logCreator, ...settings });
  }

  say(event, detail) {
    console.log(`${this.name} ${event} ${String(detail).replace(/\s+/g, " ").slice(0, 200)}`);
  }

  answer(number, error) {
    this.say(error ? "failed" : "done", number);
    if (error) this.say("error", error);
  }

  async *numbers() {
    for (let number = 0; ; number++) {
      do await sleep(pause);
      while (!isGoing);
      this.say("sent", number);
      yield number;
    }
  }

  record(number) {
    return { topic: this.topic, messages: [{ key: String(number), value: String(number) }] };
  }

  async produce() {
    const producer = this.kafka.producer({ idempotent: true });
    await producer.connect();
    for await (const number of this.numbers()) {
      try {
        await producer.send(this.record(number));
        this.answer(number);
      } catch (error) {
        this.answer(number, error);
      }
    }
  }

  async consume() {
    const consumer = this.kafka.consumer({ groupId: this.group });
    consumer.on(consumer.events.CRASH, ({ payload: { error, restart } }) =>
      this.say("error", restart ? error : `the job has ended: ${error}`),
    );
    await consumer.connect();
    await consumer.subscribe({ topic: this.topic, fromBeginning: true });
    await consumer.run({ eachMessage: async ({ message }) => this.answer(message.value) });
  }

  async transact() {
    let producer;
    for await (const number of this.numbers()) {
      let transaction;
      try {
        if (!producer) {
          const options = { transactionalId: this.name, idempotent: true, maxInFlightRequests: 1 };
          producer = this.kafka.producer(options);
          await producer.connect();
        }
        transaction = await producer.transaction();
        await transaction.send(this.record(number));
        const topics = [{ topic: this.topic, partitions: [{ partition: 0, offset: `${number}` }] }];
        await transaction.sendOffsets({ consumerGroupId: this.name, topics });
        await transaction.commit();
        this.answer(number);
      } catch (error) {
        this.answer(number, error);
        try {
          if (!transaction) throw error;
          await transaction.abort();
        } catch (fatal) {
          this.say("error", `new producer after ${fatal}`);
          await producer.disconnect();
          producer = undefined;
        }
      }
    }
  }
}

for (const job of jobs) {
  const worker = new Worker(job);
  worker[job.role]().catch((error) => worker.say("error", `the job has ended: ${error}`));
}
for await (const line of createInterface(process.stdin)) isGoing = line === "go";
process.exit(0);
