"""Versions that Kafka 4 has dropped, as kafka-python writes and reads them."""

import io

from case import Case, connect, exchange
from cluster import Cluster
from kafka.protocol.old import admin, commit, list_offsets

UNKNOWN_TOPIC, ALREADY_EXISTS = 3, 36


class QuickOlder(Case):
    def ask(self, module, name, version, *fields):
        """The fields of the answer, which must have no further bytes."""
        request, response = (
            getattr(module, f"{name}{it}_v{version}") for it in ("Request", "Response")
        )
        with connect(self.gateway) as connection:
            body = exchange(connection, request.API_KEY, version, request.SCHEMA.encode(fields))
        answer = response.SCHEMA.decode(io.BytesIO(body))
        self.assertEqual(response.SCHEMA.encode(answer), body)
        return answer

    def test_topics_and_offsets(self):
        self.start(Cluster())
        new = [("t", 2, 1, [], [("retention.ms", "86400000")])]
        self.assertEqual(self.ask(admin, "CreateTopics", 1, new, 0, True), ([("t", 0, None)],))
        self.assertEqual(self.ask(admin, "CreateTopics", 0, new, 0), ([("t", 0)],))
        self.assertEqual(self.ask(admin, "CreateTopics", 0, new, 0), ([("t", ALREADY_EXISTS)],))
        wanted = [(2, "t", ["retention.ms", "cleanup.policy"])]
        settings = [("cleanup.policy", "delete", False, True, False)]
        settings += [("retention.ms", "86400000", False, False, False)]
        described = self.ask(admin, "DescribeConfigs", 0, wanted)
        self.assertEqual(described, (0, [(0, None, 2, "t", settings)]))

        self.user.write("t", ["a", "b", "c"])
        times = [("t", [(0, -1, 1), (1, -2, 1), (0, 1 << 60, 1), (2, -1, 1)])]
        found = [(0, 0, [3]), (1, 0, [0]), (0, 0, []), (2, UNKNOWN_TOPIC, [])]
        self.assertEqual(self.ask(list_offsets, "ListOffsets", 0, -1, times), ([("t", found)],))

        done = ([("t", [(0, 0), (1, 0)])],)
        first = [("t", [(0, 1, "first"), (1, 0, None)])]
        self.assertEqual(self.ask(commit, "OffsetCommit", 0, "g", first), done)
        fetched = self.ask(commit, "OffsetFetch", 0, "g", [("t", [0])])
        self.assertEqual(fetched, ([("t", [(0, 1, "first", 0)])],))
        second = [("t", [(0, 2, 1234, "second"), (1, 0, -1, None)])]
        self.assertEqual(self.ask(commit, "OffsetCommit", 1, "g", -1, "", second), done)
        self.assertEqual(self.user.committed("g", "t"), 2)

        self.assertEqual(self.ask(admin, "DeleteTopics", 0, ["t"], 0), ([("t", 0)],))
        self.assertEqual(self.user.metadata().topics, {})
