"""Requests that write and read records, with and without transactions."""

from collections import Counter

import batches
from cluster import until
from pair import SIDES, YESTERDAY, Both, Diverged, on
from steps import Steps

# The versions of each request with version 1 of transactions, and with version 2.
VERSIONS = {"Produce": 12, "EndTxn": 5, "TxnOffsetCommit": 5}


class Producer:
    def __init__(self, name, is_new):
        self.name, self.is_new = name, is_new
        self.id, self.epoch, self.sequences, self.added, self.last = None, 0, Counter(), set(), None
        # The ids of those that its transactions have ever had.
        self.topics = {}

    def epoch_for(self, label):
        step = {"old epoch": -2, "future epoch": 3}.get(label, 0)
        return Both(*(on(side, self.epoch) + step for side in SIDES))

    def has_old_epoch(self):
        return all(on(side, self.epoch) >= 2 for side in SIDES)

    def note_added(self, topic, index, uuid):
        self.added.add((topic, index))
        self.topics[topic] = uuid

    def versions(self, name):
        return {"first": VERSIONS[name]} if self.is_new else {"last": VERSIONS[name] - 1}

    def go_on_as(self, answer):
        self.id, self.epoch = answer["ProducerId"], answer["ProducerEpoch"]
        self.sequences, self.added, self.last = Counter(), set(), None


def code_of(answer):
    return answer["Responses"][0]["PartitionResponses"][0]["ErrorCode"]


class Records(Steps):
    WEIGHTS = (
        ("produce", 12), ("fetch", 12), ("list_offsets", 8), ("delete_records", 1.5), ("init", 1),
        ("produce_as", 12), ("end", 4), ("commit_offsets", 3), ("inspect", 4),
    )  # fmt: skip

    def __init__(self, sequence):
        super().__init__(sequence)
        is_new = self.chance() and VERSIONS["EndTxn"] in self.offered["EndTxn"]
        self.producers = [Producer(None, False), Producer(self.name("x"), is_new)]
        self.holder = self.producers[1]
        # The topics that may have lost records.
        self.cut = set()

    def records(self, label=""):
        def record():
            key = None if label == "keyless" else self.one(b"a", b"b", b"")
            value = b"x" * 300 if label == "large" else self.one(None, self.random.randbytes(9))
            return YESTERDAY + self.random.randrange(1000), key, value

        return [record() for _ in range(self.one(1, 1, 2, 3))]

    def send(self, topic, index, batch, label, versions=None, **more):
        data = [{**self.named(topic), "PartitionData": [{"Index": index, "Records": batch}]}]
        request = {"Acks": self.one(1, -1), "TimeoutMs": 60000, "TopicData": data, **more}
        return self.ask("Produce", request, label, **{"first": 3, **(versions or {})})

    def produce(self):
        mistakes = ["keyless", "large", "wrong crc", "cut", "two batches", "miscounted", "control"]
        label = self.mistake(*mistakes, "wrong acks", "no batch", "old magic")
        attributes = batches.CONTROL if label == "control" else self.one(0, 0, batches.GZIP)
        batch = batches.encode(self.records(label), attributes, miscount=label == "miscounted")
        batch = {
            "wrong crc": batch[:17] + bytes(4) + batch[21:],
            "cut": batch[:-3],
            "two batches": batch * 2,
            "no batch": b"",
            "old magic": batch[:16] + b"\1" + batch[17:],
        }.get(label, batch)
        topic, more = self.topic(), {"Acks": 2} if label == "wrong acks" else {}
        self.send(topic, self.partitions(topic)[0], batch, label, **more)

    def fetch(self):
        def partition(index):
            offset, limit = self.one(0, 0, 0, 1, 2, 5, 30, -1), self.one(1, 10**6, 10**6)
            return {"Partition": index, "FetchOffset": offset, "PartitionMaxBytes": limit}

        topics = self.by_topic("Partitions", partition)
        request = {"IsolationLevel": self.one(0, 1), "Topics": topics}
        self.ask("Fetch", request, self.remark_on(topics), first=4)

    def remark_on(self, topics):
        names = {it["Name"] for it in topics}
        remarks = {"markers": self.holder.topics, "deleted": self.cut}
        return " ".join(remark for remark, among in remarks.items() if names & {*among})

    def list_offsets(self):
        times = self.random.sample(range(YESTERDAY, YESTERDAY + 1100), 4)
        time = self.one(-1, -1, -2, -2, -3, -4, -5, -6, -9, *times)
        topics = self.by_topic("Partitions", lambda it: {"PartitionIndex": it, "Timestamp": time})
        request = {"ReplicaId": -1, "IsolationLevel": self.one(0, 1), "Topics": topics}
        label = f"time {min(time, 0)}, {self.remark_on(topics)}"
        self.ask("ListOffsets", {**request, "TimeoutMs": 60000}, label)

    def delete_records(self):
        offset = self.one(0, 1, 2, 3, 50, -1, -2)
        topics = self.by_topic("Partitions", lambda it: {"PartitionIndex": it, "Offset": offset})
        self.cut |= {it["Name"] for it in topics}
        self.ask("DeleteRecords", {"Topics": topics, "TimeoutMs": 60000})

    def wait_for_markers(self):
        def is_decided():
            found = self.pair.look("DescribeTransactions", 0, TransactionalIds=[self.holder.name])
            return not found["TransactionStates"][0]["TransactionState"].startswith("Prepare")

        until("Kafka's markers", is_decided, pause=0.005)

    def init(self, producer=None):
        label = (
            ""
            if producer
            else self.mistake("no time", "long time", "no name", "own", "future epoch")
        )
        producer = producer or self.one(*self.producers)
        request = {
            "TransactionalId": "" if label == "no name" else producer.name,
            "TransactionTimeoutMs": {"no time": 0, "long time": 10**8}.get(label, 600000),
        }
        if label in ("own", "future epoch") and producer.id is not None:
            request |= {"ProducerId": producer.id, "ProducerEpoch": producer.epoch_for(label)}
        label = f"{'open' if producer.added else 'idle'}, {label}"
        answer = self.ask("InitProducerId", request, label)
        self.wait_for_markers()
        if answer["ErrorCode"] == 0:
            producer.go_on_as(answer)
        elif producer.added and self.describe("after a refusal")["TransactionState"] != "Ongoing":
            raise Diverged

    def ready(self, producer):
        if producer.id is None:
            self.init(producer)
        return producer

    def who(self, label):
        """The fields by which the transactional producer names itself."""
        holder = self.ready(self.holder)
        epoch = holder.epoch_for(label)
        name = self.name("unknown") if label == "wrong name" else holder.name
        return {"TransactionalId": name, "ProducerId": holder.id, "ProducerEpoch": epoch}

    def wrong_holder(self, *more):
        old = ["old epoch"] if self.ready(self.holder).has_old_epoch() else []
        return self.mistake("future epoch", "wrong name", *old, *more, share=0.15)

    def add(self, topic, index):
        label = self.wrong_holder()
        fields = {**self.who(label), "Topics": [{"Name": topic, "Partitions": [index]}]}
        request = {f"V3AndBelow{name}": value for name, value in fields.items()}
        if "ErrorCode': 0" in str(self.ask("AddPartitionsToTxn", request, label, last=3)):
            self.holder.note_added(topic, index, self.named(topic)["TopicId"])

    def produce_as(self):
        producer, topic = self.ready(self.one(*self.producers)), self.topic()
        index = self.partitions(topic)[0]
        place = (self.named(topic)["TopicId"], index)
        is_known = producer.sequences[place] > 0
        gaps = ["gap"] if is_known or self.chance(0.05) else []
        label = self.mistake("repeat", *gaps, *(["old epoch"] if producer.has_old_epoch() else []))
        if label == "repeat" and producer.last and producer.last[0] in self.topics:
            self.send(
                *producer.last, label, producer.versions("Produce"), TransactionalId=producer.name
            )
            return
        if producer.name and not producer.is_new and (topic, index) not in producer.added:
            self.add(topic, index)
        label = {"gap": "gap" if is_known else "first gap", "repeat": ""}.get(label, label)
        records, epoch = self.records(), producer.epoch_for(label)
        sequence = producer.sequences[place] + 7 * label.endswith("gap")
        attributes = batches.TRANSACTIONAL if producer.name else 0
        each = [(on(side, producer.id), on(side, epoch), sequence) for side in SIDES]
        batch = Both(*(batches.encode(records, attributes, it) for it in each), name=f"{each[0]}")
        kind = "idempotent" if not producer.name else f"transactions {1 + producer.is_new}"
        versions = producer.versions("Produce")
        answer = self.send(
            topic, index, batch, f"{kind}, {label}", versions, TransactionalId=producer.name
        )
        if code_of(answer) == 0:
            producer.sequences[place] = sequence + len(records)
            producer.last = (topic, index, batch)
            if producer.name:
                producer.note_added(topic, index, place[0])
        elif producer.is_new and (topic, index) not in producer.added:
            topics = self.describe("after a refusal")["Topics"]
            if any(it["Topic"] == topic and index in it["Partitions"] for it in topics):
                raise Diverged

    def describe(self, label):
        request = {"TransactionalIds": [self.holder.name]}
        return self.ask("DescribeTransactions", request, label)["TransactionStates"][0]

    def look_back(self):
        names = [it[0] for it in self.holder.added if it[0] in self.holder.topics]
        if any(self.named(it)["TopicId"] != self.holder.topics[it] for it in names):
            self.describe("deleted topic")
            raise Diverged

    def commit_offsets(self):
        holder, group, label = self.holder, self.name("g"), self.wrong_holder()
        if not holder.is_new:
            answer = self.ask("AddOffsetsToTxn", {**self.who(label), "GroupId": group}, label)
            holder.added |= {group} if answer["ErrorCode"] == 0 else set()
        offset = self.random.randrange(9)
        topics = self.by_topic(
            "Partitions", lambda it: {"PartitionIndex": it, "CommittedOffset": offset}
        )
        request = {**self.who(label), "GroupId": group, "Topics": topics}
        answer = self.ask("TxnOffsetCommit", request, label, **holder.versions("TxnOffsetCommit"))
        holder.added |= {group} if "ErrorCode': 0" in str(answer) else set()

    def end(self):
        holder, label = self.holder, self.wrong_holder()
        request = {**self.who(label), "Committed": self.chance(0.6)}
        label = f"{'open' if holder.added else 'idle'}, {label}"
        for _ in range(self.one(1, 1, 1, 2)):
            answer = self.ask("EndTxn", request, label, **holder.versions("EndTxn"))
            self.wait_for_markers()
            if answer["ErrorCode"] == 0 and holder.is_new:
                holder.go_on_as(answer)
            elif answer["ErrorCode"] == 0:
                holder.added, holder.last = set(), None
            request, label = {**request, "Committed": request["Committed"] ^ self.chance()}, "again"

    def inspect(self):
        names = [self.holder.name, self.name("unknown")]
        states = self.one([], ["Ongoing"], ["Ongoing", "Nonsense"], ["CompleteCommit"])
        pattern = self.one(None, None, f"{self.pair.prefix}.*", "y", "(")
        requests = {
            "DescribeProducers": {"Topics": self.by_topic("PartitionIndexes", int)},
            "DescribeTransactions": {"TransactionalIds": names},
            "ListTransactions": {"StateFilters": states, "TransactionalIdPattern": pattern},
        }
        name = self.one(*requests)
        self.ask(name, requests[name], self.remark_on(requests[name].get("Topics", [])))
