"""Requests about offsets, and about groups with the classic protocol."""

import struct

from cluster import until
from pair import KAFKA, SIDES
from steps import Steps

# From this version on, JoinGroup and the others have `group.instance.id`.
STATIC = {"JoinGroup": 5, "SyncGroup": 3, "Heartbeat": 3, "LeaveGroup": 3, "OffsetCommit": 7}


class Offsets(Steps):
    """Without members."""

    WEIGHTS = (("commit", 5), ("fetch", 8), ("delete_offsets", 1), ("care", 5))

    def group(self):
        return self.name(self.one("g", "g", "g", "classic", "new", "missing"))

    def state_at(self, side, group=None):
        found = self.pair.look("DescribeGroups", 4, side, Groups=[group or self.own])
        return found["Groups"][0]["GroupState"]

    def commit(self, who=None, label="", **versions):
        group = self.group()
        # After a refused commit, Kafka would keep a new group in its memory for a while.
        wordy = [] if self.state_at(KAFKA, group) == "Dead" else ["long text"]
        label = label or self.mistake("stranger", *wordy, share=0.1)

        def partition(index):
            text = "m" * 5000 if label == "long text" else self.one(None, "", "note")
            offset = {"PartitionIndex": index, "CommittedOffset": self.random.randrange(-1, 50)}
            return {**offset, "CommittedLeaderEpoch": self.one(-1, 0), "CommittedMetadata": text}

        stranger = {"MemberId": self.name("nobody"), "GenerationIdOrMemberEpoch": 1}
        who = who or {"GroupId": group, **(stranger if label == "stranger" else {})}
        request = {**who, "Topics": self.by_topic("Partitions", partition)}
        self.ask("OffsetCommit", request, label, **versions)

    def fetch(self, who=None, label="", **versions):
        topics = self.by_topic("PartitionIndexes", int) if self.chance(0.7) else None
        group = {"GroupId": self.group(), "Topics": topics, **(who or {})}
        request = {**group, "Groups": [group], "RequireStable": self.chance()}
        label = f"all, stable, {label}" if request["RequireStable"] and not topics else label
        self.ask("OffsetFetch", request, label, **{"first": 0 if topics else 2, **versions})

    def delete_offsets(self):
        topics = self.by_topic("Partitions", lambda it: {"PartitionIndex": it})
        self.ask("OffsetDelete", {"GroupId": self.group(), "Topics": topics})

    def care(self):
        groups = list(dict.fromkeys([self.group(), self.group()]))
        more = {"IncludeAuthorizedOperations": self.chance(0.3)}
        requests = {
            "DescribeGroups": {"Groups": groups, **more},
            "ConsumerGroupDescribe": {"GroupIds": groups, **more},
            "ListGroups": {
                "StatesFilter": self.one([], [], ["Stable"], ["empty", "Dead"], ["x"]),
                "TypesFilter": self.one([], [], ["classic"], ["Consumer"]),
            },
            "DeleteGroups": {"GroupsNames": groups[:1]},
        }
        name = self.one(*(it for it in requests if it in self.offered))
        self.ask(name, requests[name])


class Member:
    def __init__(self, pair, instance):
        self.id, self.instance, self.connections = "", instance, pair.connect()

    def first(self, name):
        return STATIC[name] if self.instance else 0


class Classic(Offsets):
    """It has at most two members, since Kafka chooses the next leader of more by chance."""

    WEIGHTS = (
        ("enter", 2), ("rejoin", 1.5), ("wrong_join", 1.5), ("sync", 3), ("heartbeat", 3),
        ("commit_as", 4), ("leave", 1),
    )  # fmt: skip

    def __init__(self, sequence):
        super().__init__(sequence)
        self.own, self.members, self.generation = self.name("classic"), [], 0
        self.leader, self.state = None, "Empty"

    def offer(self, member):
        topic = self.name("a").encode()
        subscription = struct.pack(">hih", 0, 1, len(topic)) + topic + b"\xff" * 4
        return {
            "GroupId": self.own,
            "MemberId": member.id,
            "GroupInstanceId": member.instance,
            "SessionTimeoutMs": 600000,
            "RebalanceTimeoutMs": 600000,
            "ProtocolType": "consumer",
            "Protocols": [{"Name": it, "Metadata": subscription} for it in ("range", "sticky")],
        }

    def begin_join(self, member):
        version = self.version("JoinGroup", member.first("JoinGroup"))
        if not member.id and not member.instance and version >= 4:
            asking = self.pair.begin(
                "JoinGroup", version, self.offer(member), "", member.connections
            )
            member.id = asking()["MemberId"]
        return self.pair.begin("JoinGroup", version, self.offer(member), "", member.connections)

    def join(self, member):
        """If that opens a round, the other member joins, too."""
        waiting = [(member, self.begin_join(member))]
        for other in (it for it in self.members if it is not member):
            for side in SIDES:

                def has_effect(side=side):
                    answered = self.pair.has_answered(member.connections[side])
                    return answered or self.state_at(side) == "PreparingRebalance"

                until("the join's effect", has_effect, pause=0.003)
            if self.state_at(KAFKA) == "PreparingRebalance":
                self.heartbeat(other)
                waiting.append((other, self.begin_join(other)))
        for joiner, finish in waiting:
            answer = finish()
            joiner.id, self.generation = answer["MemberId"], answer["GenerationId"]
            self.leader = answer["Leader"]
        self.state = self.state_at(KAFKA)

    def enter(self):
        if len(self.members) < 2 and self.state != "PreparingRebalance":
            instance = f"i{self.random.random()}" if self.chance(0.3) else None
            self.members.append(Member(self.pair, instance))
            self.join(self.members[-1])

    def rejoin(self):
        if self.members:
            member = self.one(*self.members)
            if member.instance and self.state == "Stable" and member.id != self.leader:
                # A new process of a static member.
                member.id = ""
            self.join(member)

    def wrong_join(self):
        wrong = {
            "no group": {"GroupId": ""},
            "short session": {"SessionTimeoutMs": 1},
            "long session": {"SessionTimeoutMs": 10**8},
            "no protocols": {"Protocols": []},
            "no type": {"ProtocolType": ""},
            "stranger": {"MemberId": self.name("nobody")},
        }
        if self.members:
            wrong["other type"] = {"ProtocolType": "connect"}
            wrong["other protocol"] = {"Protocols": [{"Name": "other"}]}
        elif self.state_at(KAFKA) == "Dead":
            # Kafka would keep an empty group in its memory.
            return
        label, stranger = self.one(*wrong), Member(self.pair, None)
        request = {**self.offer(stranger), **wrong[label]}
        self.pair.begin(
            "JoinGroup", self.version("JoinGroup"), request, label, stranger.connections
        )()

    def who(self, name, member=None):
        """The fields of a member, which may be wrong, a label, and the first version with them."""
        member = member or (self.one(*self.members) if self.members else None)
        label = self.mistake("stranger", "old", "future", "no group") if member else "stranger"
        generation = self.generation + {"old": -1, "future": 1}.get(label, 0)
        fields = {
            "GroupId": self.name("missing") if label == "no group" else self.own,
            "MemberId": self.name("nobody") if label == "stranger" else member.id,
            "GroupInstanceId": member and member.instance,
            "GenerationId": generation,
            "GenerationIdOrMemberEpoch": generation,
        }
        return fields, label, member.first(name) if member else 0

    def heartbeat(self, member=None):
        fields, label, first = self.who("Heartbeat", member)
        self.ask("Heartbeat", fields, label, first)

    def sync(self):
        # Another member would wait for the leader.
        leaders = [it for it in self.members if it.id == self.leader and self.state != "Stable"]
        fields, label, first = self.who("SyncGroup", *leaders)
        share = self.random.randbytes(3)
        shares = [{"MemberId": it.id, "Assignment": share} for it in self.members]
        named = {"ProtocolType": "consumer", "ProtocolName": "range"}
        if not label and self.chance(0.1):
            label, named["ProtocolName"] = "other protocol", "other"
        self.ask("SyncGroup", {**fields, **named, "Assignments": shares}, label, first)
        self.state = self.state_at(KAFKA)

    def commit_as(self):
        fields, label, first = self.who("OffsetCommit")
        self.commit(fields, label or "member", first=max(first, 1))

    def leave(self):
        fields, label, first = self.who("LeaveGroup")
        self.ask("LeaveGroup", {**fields, "Members": [fields]}, label, first)
        if label not in ("stranger", "no group"):
            self.members = [it for it in self.members if it.id != fields["MemberId"]]
        self.state = self.state_at(KAFKA)
