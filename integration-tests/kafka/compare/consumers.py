"""Requests of groups with the new protocol."""

from groups import Offsets

JOINS, LEAVES, PAUSES = 0, -1, -2


class Consumer:
    def __init__(self, id, instance):
        self.id, self.instance, self.epoch, self.assigned = id, instance, JOINS, []


class Consumers(Offsets):
    """`uniform` may share partitions out in many ways, so only a single member asks for it."""

    WEIGHTS = (
        ("enter", 2), ("beat", 12), ("wrong_beat", 3), ("leave", 1), ("commit_as", 4),
        ("fetch_as", 2), ("remove", 0.3),
    )  # fmt: skip

    def __init__(self, sequence):
        super().__init__(sequence)
        self.own, self.members, self.count = self.name("new"), [], 0
        self.assignor, self.size = self.one(("range", 3), ("range", 3), ("uniform", 1))
        self.names = [self.name(it) for it in self.one("a", "ab", "abc")]

    def fields(self, member, is_full):
        fields = {"GroupId": self.own, "MemberId": member.id, "MemberEpoch": member.epoch}
        full = {
            "RebalanceTimeoutMs": 600000,
            "SubscribedTopicNames": self.names,
            "ServerAssignor": self.assignor,
            "TopicPartitions": member.assigned,
        }
        return {**fields, "InstanceId": member.instance, **(full if is_full else {})}

    def hear(self, member, request, label=""):
        answer = self.ask("ConsumerGroupHeartbeat", request, label)
        if answer["ErrorCode"] == 0:
            member.epoch = answer["MemberEpoch"]
            if answer["Assignment"]:
                member.assigned = answer["Assignment"]["TopicPartitions"]
        return answer["ErrorCode"] == 0

    def new_member(self, instance=None):
        self.count += 1
        return Consumer(self.name(f"m{self.count:03}"), instance)

    def enter(self):
        paused = [it for it in self.members if it.epoch == PAUSES]
        if paused or len(self.members) < self.size:
            instance = self.name(f"i{self.count:03}") if self.chance(0.4) else None
            member = self.new_member(paused[0].instance if paused else instance)
            if self.hear(member, self.fields(member, True), "joins"):
                self.members = [it for it in self.members if it not in paused[:1]] + [member]

    def active(self):
        members = [it for it in self.members if it.epoch > JOINS]
        return self.one(*members) if members else None

    def beat(self):
        if member := self.active():
            request = self.fields(member, self.chance(0.2))
            self.hear(member, {"TopicPartitions": self.one(None, member.assigned), **request})

    def wrong_beat(self):
        member, joiner = self.active(), self.fields(self.new_member(), True)
        wrong = {
            "no group": {**joiner, "GroupId": ""},
            "no topics": {**joiner, "SubscribedTopicNames": None},
            "no timeout": {**joiner, "RebalanceTimeoutMs": -1},
            "no instance": {**joiner, "MemberEpoch": PAUSES},
            "empty instance": {**joiner, "InstanceId": ""},
            "low epoch": {**joiner, "MemberEpoch": -3},
            "wrong assignor": {**joiner, "ServerAssignor": "sticky"},
            "stranger": {**joiner, "MemberEpoch": 1},
            "stranger leaves": {**joiner, "MemberEpoch": LEAVES},
            "other group": {**joiner, "MemberEpoch": 1, "GroupId": self.name("g")},
        }
        if member:
            wrong["future"] = {**self.fields(member, True), "MemberEpoch": member.epoch + 9}
        if member and member.epoch > 1:
            wrong["old"] = {**self.fields(member, self.chance()), "MemberEpoch": member.epoch - 1}
        if member and member.instance:
            wrong["taken instance"] = {**joiner, "InstanceId": member.instance}
            wrong["fenced instance"] = {**wrong["taken instance"], "MemberEpoch": member.epoch}
        label = self.one(*wrong, "wrong pattern")
        if label == "wrong pattern":
            self.ask("ConsumerGroupHeartbeat", {**joiner, "SubscribedTopicRegex": "("}, label, 1)
        else:
            self.hear(member, wrong[label], label)

    def leave(self):
        if member := self.active():
            member.epoch = PAUSES if member.instance and self.chance(0.7) else LEAVES
            self.hear(member, self.fields(member, False), "leaves")
            self.members = [it for it in self.members if it.epoch != LEAVES]

    def remove(self):
        """As an operator does."""
        if member := self.active():
            named = (
                {"GroupInstanceId": member.instance} if member.instance else {"MemberId": member.id}
            )
            self.ask("LeaveGroup", {"GroupId": self.own, "Members": [named]}, "new", first=3)
            self.members.remove(member)

    def who(self):
        member = self.active() or self.new_member()
        label = self.mistake("old", "future", "stranger")
        epoch = max(0, member.epoch + {"old": -1, "future": 1}.get(label, 0))
        id = self.name("nobody") if label == "stranger" else member.id
        fields = {"GroupId": self.own, "MemberId": id}
        return {**fields, "MemberEpoch": epoch, "GenerationIdOrMemberEpoch": epoch}, f"new, {label}"

    def commit_as(self):
        self.commit(*self.who(), first=8)

    def fetch_as(self):
        self.fetch(*self.who(), first=9)
