// Does one step of ../kafka/clients.py with kafkajs. Input and output are JSON.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { json } from "node:stream/consumers";
import kafkajs from "kafkajs";

const { CompressionCodecs, CompressionTypes, ConfigResourceTypes, Kafka, logLevel } = kafkajs;
const { bootstrap, authority, sasl, epoch, step, values } = await json(process.stdin);
const kafka = new Kafka({
  brokers: bootstrap.split(","),
  connectionTimeout: 30_000,
  logLevel: logLevel.ERROR,
  ssl: authority && { ca: [readFileSync(authority)] },
  sasl,
});

const clients = [];
async function connected(client) {
  clients.push(client);
  await client.connect();
  return client;
}

const messages = (records) =>
  records.map(([partition, key, value], n) => ({
    partition,
    key,
    value,
    timestamp: epoch + 10 * n,
  }));

// kafkajs itself has only gzip.
async function addDecoders() {
  const decoders = {
    [CompressionTypes.Snappy]: (await import("snappyjs")).default.uncompress,
    [CompressionTypes.LZ4]: (await import("lz4js")).default.decompress,
    [CompressionTypes.ZSTD]: (await import("fzstd")).decompress,
  };
  for (const [type, decode] of Object.entries(decoders)) {
    CompressionCodecs[type] = () => ({ decompress: async (bytes) => Buffer.from(decode(bytes)) });
  }
}

const steps = {
  async write(topic, records, codec) {
    const producer = await connected(kafka.producer());
    const compression = codec === "gzip" ? CompressionTypes.GZIP : CompressionTypes.None;
    await producer.send({ topic, compression, messages: messages(records) });
  },

  async read(topic, groupId, count, isolation) {
    const readUncommitted = isolation === "read_uncommitted";
    const options = { groupId, readUncommitted, maxWaitTimeInMs: 100 };
    const consumer = await connected(kafka.consumer(options));
    await consumer.subscribe({ topic, fromBeginning: true });
    const found = [];
    const next = new Map();
    await new Promise((resolve, reject) => {
      consumer.on(consumer.events.CRASH, (event) => reject(event.payload.error));
      const eachMessage = async ({ partition, message: { key, value, offset } }) => {
        found.push([partition, key.toString(), value && value.toString()]);
        next.set(partition, { topic, partition, offset: String(Number(offset) + 1) });
        if (found.length === count) resolve();
      };
      consumer.run({ autoCommit: false, eachMessage }).catch(reject);
    });
    await consumer.commitOffsets([...next.values()]);
    return found;
  },

  // The offsets that it reads from each start, up to the record at `last`.
  async seek(topic, starts, last) {
    await addDecoders();
    // Each seek waits for the Fetch that is open.
    const consumer = await connected(kafka.consumer({ groupId: topic, maxWaitTimeInMs: 20 }));
    await consumer.subscribe({ topic });
    const reads = [];
    await new Promise((resolve, reject) => {
      const seekNext = () => {
        if (reads.length === starts.length) return resolve();
        consumer.seek({ topic, partition: 0, offset: String(starts[reads.length]) });
        reads.push([]);
      };
      const eachMessage = async ({ message: { offset } }) => {
        reads.at(-1).push(Number(offset));
        if (Number(offset) === last) seekNext();
      };
      consumer.on(consumer.events.CRASH, (event) => reject(event.payload.error));
      consumer.run({ autoCommit: false, eachMessage }).catch(reject);
      seekNext();
    });
    return reads;
  },

  async search(topic, time) {
    const admin = await connected(kafka.admin());
    const [{ offset }] = await admin.fetchTopicOffsetsByTimestamp(topic, time);
    // It gives the partition's end if no record is late enough.
    const [{ high }] = await admin.fetchTopicOffsets(topic);
    return offset === high ? null : Number(offset);
  },

  async transact(topic, transactions) {
    const options = { transactionalId: topic, idempotent: true, maxInFlightRequests: 1 };
    const producer = await connected(kafka.producer(options));
    for (const [commits, offset, records] of transactions) {
      const transaction = await producer.transaction();
      await transaction.send({ topic, messages: messages(records) });
      const partitions = [{ partition: 0, offset: String(offset) }];
      await transaction.sendOffsets({ consumerGroupId: topic, topics: [{ topic, partitions }] });
      await (commits ? transaction.commit() : transaction.abort());
    }
  },

  async administer(topic) {
    const admin = await connected(kafka.admin());
    assert.equal((await admin.describeCluster()).brokers.length, bootstrap.split(",").length);
    assert.equal(await admin.createTopics({ topics: [{ topic, numPartitions: 2 }] }), true);
    assert.equal(await admin.createTopics({ topics: [{ topic }] }), false);
    await admin.createPartitions({ topicPartitions: [{ topic, count: 3 }] });
    const { topics } = await admin.fetchTopicMetadata();
    assert.equal(topics.find((it) => it.name === topic).partitions.length, 3);

    const resource = { type: ConfigResourceTypes.TOPIC, name: topic };
    const configEntries = [{ name: "retention.ms", value: "7200000" }];
    await admin.alterConfigs({ resources: [{ ...resource, configEntries }] });
    const wanted = { ...resource, configNames: ["retention.ms"] };
    const { resources } = await admin.describeConfigs({ resources: [wanted] });
    assert.deepEqual(resources[0].configEntries.map((it) => it.configValue), ["7200000"]);

    await steps.write(topic, [[0, "a", "1"], [0, "b", "2"]]);
    const partitions = [{ partition: 0, offset: "1" }];
    const first = (list) => list.find((it) => it.partition === 0);
    await admin.deleteTopicRecords({ topic, partitions });
    assert.equal(first(await admin.fetchTopicOffsets(topic)).low, "1");

    const groupId = topic;
    const isListed = async () =>
      (await admin.listGroups()).groups.some((it) => it.groupId === groupId);
    await admin.setOffsets({ groupId, topic, partitions });
    assert.equal(first((await admin.fetchOffsets({ groupId }))[0].partitions).offset, "1");
    assert.equal((await admin.describeGroups([groupId])).groups[0].state, "Empty");
    assert.equal(await isListed(), true);
    await admin.deleteGroups([groupId]);
    assert.equal(await isListed(), false);
    await admin.deleteTopics({ topics: [topic] });
    return admin.listTopics();
  },
};

console.log(JSON.stringify((await steps[step](...values)) ?? null));
await Promise.all(clients.map((client) => client.disconnect()));
