"""The steps of each session: what users of a release run and ask.

Extend them when the programs grow, with a condition that keeps them true for older releases.
"""

import shlex
from collections.abc import Iterator
from typing import Any

import kafka_client
from programs import CLUSTER, Programs, needs_members_to_join, settings
from sessions import Step

JSON = {"content-type": "application/json"}
ADMINS = ["{admin1}", "{admin2}", "{admin3}"]


def run(words: str, exit: int = 0, wait_for: dict[str, str] | None = None, **more: Any) -> Step:
    """A command that may be repeated, unless `repeat` is false."""
    form = {"form": "json"} if "--json" in words else {}
    return {
        "name": words, "do": "run", "line": shlex.split(words), "repeat": True, **form, **more,
        "expect": {"exit": str(exit), **(wait_for or {})},
    }


def loglog(words: str, exit: int = 0, at: str = "{client1}", **more: Any) -> Step:
    return run(f"loglog {words}", exit, env={"LOGLOG_ENDPOINTS": at}, **more)


def http(
    at: list[str], route: str, status: int = 200, wait_for: dict[str, str] | None = None,
    **more: Any,
) -> Step:
    method, path = route.split()
    return {
        "name": route, "do": "http", "at": at, "method": method, "path": path, "repeat": True,
        "form": "json", **more, "expect": {"status": str(status), **(wait_for or {})},
    }


def actors(at: list[str], kind: str, is_observed: bool = True) -> Step:
    expect = {"json .observed": "object"} if is_observed else {"status": "200"}
    return {
        "name": f"actors of kind {kind}", "do": "actors", "at": at, "kind": kind, "repeat": True,
        "expect": expect,
    }


def start(process: str, line: list[str]) -> Step:
    return {"name": f"start {process}", "do": "start", "process": process, "line": line}


def stop(process: str) -> Step:
    return {"name": f"stop {process}", "do": "stop", "process": process, "expect": {"exit": "0"}}


def write(file: str, text: str) -> Step:
    return {"name": f"write {file}", "do": "write", "file": file, "text": text}


def node(id: int, more: dict[str, str] | None = None, flags: str = "") -> Step:
    own = {
        "node.id": str(id), "data.dir": str(id), "data.free_min": "1 MiB",
        "segment.bytes_max": "64 KiB", "listen.client": f"{{client{id}}}",
        "listen.peer": f"{{peer{id}}}", "listen.admin": f"{{admin{id}}}",
    }
    return start(f"node {id}", ["loglogd", *flags.split(), *settings(own | (more or {}))])


def ready(*ids: int) -> Step:
    return http([f"{{admin{id}}}" for id in ids], "GET /health/ready", form=None)


def members(*ids: int) -> str:
    each = (f'{{ id = {id}, peer = "{{peer{id}}}", client = "{{client{id}}}" }}' for id in ids)
    return f"[{', '.join(each)}]"


def commands(programs: Programs) -> Iterator[Step]:
    """Appends and reads on one node, and the commands that need no node."""
    yield run("loglogd --set no.such=key --print-config", 2)
    yield loglog("no-such-command", 2)
    yield loglog("end", 5)
    yield from (node(1), ready(1))
    yield loglog("append", stdin="one\ntwo\n", repeat=False)
    yield loglog("end --linearizable", keep="end")
    yield loglog("append --whole -q --expect-end {end}", stdin="three", repeat=False, form="text")
    yield loglog("append --expect-end {end}", 3, stdin="never\n", form="text")
    for words in ("read", "read --from {end}", "tail -n 2"):
        yield loglog(words, form="text")
    yield loglog("read --from 1000000", 6)
    for words in ("read", "tail", "end", "end --linearizable", "status", "status --node"):
        yield loglog(f"{words} --json")
    yield loglog("fault read-waiters handler", 1)
    if programs.has("names"):
        yield loglog("tail -1", form="text")
        yield loglog("read -n 1 --to {end}", form="text")
        yield loglog("read --time --json")
        yield loglog("append --json", stdin='{"payload": "four"}\n', repeat=False, form=None)
        yield loglog("append -m five", repeat=False)
        yield loglog("names set reader {end}")
        yield loglog("tail --cursor reader --each false", 8)
        yield loglog("tail --cursor reader", repeat=False, form="text")
        yield loglog("tail --cursor script --each 'test $LOGLOG_OFFSET -lt $LOGLOG_END'")
        yield from (node(2), ready(2))
        yield loglog("append -m copied", at="{client2}", repeat=False)
        yield run("loglog copy --once {client2} {client1}")
        yield loglog("names list --json")
        yield loglog("names release reader")
        yield loglog("upgrade --dry-run --json")
        yield loglog("upgrade --json")
        yield loglog("trim --older-than '1 d' --json")
        yield loglog("status --check")
    # A start begins a new segment. The older one can be trimmed if it ends with a client's entry.
    yield loglog("append", stdin="last\n", repeat=False)
    yield from (stop("node 1"), node(1), ready(1))
    yield loglog("append", stdin="six\n", repeat=False)
    if programs.has("archive"):
        yield loglog("archive ./archive --cursor archive")
        yield loglog("tail -n 1", at="./archive", form="text")
        yield run("loglog archive check ./archive --json")
        yield run("loglog restore ./archive restored --json", repeat=False)
        yield loglog("verify --json", at="./archive")
    yield loglog("append --whole 1/meta", repeat=False)
    yield loglog("tail -n 1 --json", wait_for={"json .payload_hex": "string"})
    yield loglog("trim --before end --dry-run --json")
    yield loglog("trim --before end --json")
    yield loglog("read --from 0", 6)
    yield stop("node 1")
    # A node leaves such a file or not, by chance. With one, these commands always have a remark.
    yield write("1/segment-99.tmp", "")
    for words in ("inspect 1", "inspect 1 --entries", "verify 1", "verify --compare 1 1"):
        yield run(f"loglog {words} --json")
    if programs.has("backup"):
        yield run("loglog read 1 --json")
        yield run("loglog backup 1 copy --json", repeat=False)
        yield run("loglog recover copy recovered --json", repeat=False)
    yield write("1/meta", "damaged")
    yield run("loglog verify 1 --json", 7)


def admin(programs: Programs) -> Iterator[Step]:
    """Every route and every kind of actor, on three nodes, and changes of their members."""
    clients = "{client1},{client2},{client3}"
    yield write("nodes.toml", f'[cluster]\nid = "{CLUSTER}"\nnodes = {members(1, 2, 3)}\n')
    for id in (1, 2, 3):
        yield node(id, {"debug.faults": "true"}, "--config nodes.toml")
    yield ready(1, 2, 3)
    yield loglog("append", at=clients, stdin="one\ntwo\n")
    yield start("follower", ["loglog", "--endpoints", clients, "tail", "-f"])

    yield http(ADMINS, "GET /", form=None)
    yield http(ADMINS, "GET /api/openapi.json", form=None)
    for path in ("live", "ready"):
        yield http(ADMINS, f"GET /health/{path}")
    for path in ("actors", "actors/consensus", "cluster", "log", "config", "log-level"):
        yield http(ADMINS, f"GET /api/{path}")
    yield http(ADMINS, "GET /api/history", wait_for={"json .samples[]": "object"})
    if programs.has("names"):
        yield http(ADMINS, "GET /api/entries", wait_for={"json .entries[]": "object"})
    for kind in (
        "Consensus", "SegmentWriter", "SegmentKeeper", "UploadBuffer", "ReadWaiters", "Listener",
        "Connection", "PeerListener", "PeerConnection", "PeerLink", "Fetcher", "SnapshotReceiver",
    ):
        yield actors(ADMINS, kind)
    yield http(ADMINS, "GET /api/actors/nobody", 404)
    yield http(ADMINS, "PUT /api/log-level", headers=JSON, body='{"level": "info"}')
    yield http(ADMINS, "PUT /api/log-level", 400, headers=JSON, body='{"level": "loud"}')
    yield http(ADMINS, "PUT /api/log-level", 415, body='{"level": "info"}')
    if programs.has("names"):
        yield loglog("names set reader 0", at=clients)
    yield http(ADMINS, "GET /metrics", form="metrics")

    yield run("loglog actors --admin {admin1} --json")
    yield run("loglog actors consensus --json", env={"LOGLOG_ADMIN": "{admin1}"})
    yield run(f"loglog top --once --json --admin {','.join(ADMINS)}")
    yield loglog("status --json", at=clients)
    yield loglog("members list --json", at=clients)
    fault = '{"actor": "read-waiters", "how": "handler"}'
    yield http(ADMINS[:1], "POST /api/faults", 204, headers=JSON, body=fault)
    yield http(ADMINS[:1], "GET /api/actors/read-waiters", wait_for={"json .last_panic": "object"})
    yield loglog("fault read-waiters stall:1")

    join = {"cluster.id": CLUSTER, "cluster.join": "true"}
    if needs_members_to_join(programs):
        join["cluster.nodes"] = members(1, 2, 3)
    yield node(4, join)
    yield http(["{admin4}"], "GET /health/ready", 503)
    yield http(["{admin4}"], "GET /metrics", form="metrics") | {"name": "metrics of a new node"}
    for words in (
        "members add 4 --peer {peer4} --client {client4} --learner",
        "members promote 4",
        "leader move 2",
    ):
        yield loglog(f"{words} --json", at=clients)
    yield stop("node 4")
    yield node(4, join | {"data.dir": "4-new"})
    yield loglog("members replace 4 --json", at=clients)
    yield loglog("members remove 4 --json", at=clients)


def secured() -> Iterator[Step]:
    """A node with certificates and rights, whose retention waits for a cursor."""
    for words in (f"new --cluster {CLUSTER}", "node 1 127.0.0.1", "client reports"):
        yield run(f"loglog certs {words}", repeat=False)
    for words in ("list", "show certs/ca.crt", "token scripts"):
        yield run(f"loglog certs {words}")
    yield write("access.toml", '[reports]\nmay = ["read"]\n')
    yield node(1, {
        "cluster.id": CLUSTER, "tls.dir": "certs/node-1", "access.file": "access.toml",
        "access.open": "true", "keep.bytes_max": "128 KiB", "listen.unix": "node.sock",
    })
    yield ready(1)
    yield loglog("append -m one", at="unix:node.sock", repeat=False)
    yield loglog("--tls certs/reports read", form="text")
    reports = {"LOGLOG_ENDPOINTS": "{client1}", "LOGLOG_TLS": "certs/reports"}
    yield run("loglog append -m never", 1, env=reports)
    yield run("loglog end", 2, env=reports | {"LOGLOG_TOKEN_FILE": "missing"})
    yield loglog("names set reader 0")
    for _ in range(8):
        yield loglog("append --whole 1/meta", repeat=False)
    held = {"sample loglog_held_bytes": "cursor"}
    yield http(["{admin1}"], "GET /metrics", form="metrics", wait_for=held)
    yield loglog("status --node --json")


def gateway(programs: Programs) -> Iterator[Step]:
    """Every route of a gateway."""
    at, text = ["{gateway}"], {"content-type": "text/plain"}
    producer = {**JSON, "producer-id": "p", "producer-epoch": "0", "producer-seq": "0"}

    def stream(route: str, status: int, **more: Any) -> Step:
        method, name = route.split()
        return http(at, f"{method} /v1/stream/{name}", status, **{"form": None, **more})

    yield from (node(1), ready(1))
    yield start("gateway", ["loglog-streams", "--endpoints", "{client1}", "--listen", "{gateway}"])
    for path in ("/health/ready", "/health/live"):
        yield http(at, f"GET {path}", form="text")
    yield http(at, "GET /", form=None)
    yield stream("OPTIONS a", 204)
    yield stream("PUT a", 201, headers={**JSON, "stream-ttl": "3600"}, repeat=False)
    yield stream("PUT a", 200, headers={**JSON, "stream-ttl": "3600"})
    yield stream("PUT a", 409, headers=text)
    yield stream("POST a", 204, headers=JSON, body='{"n": 1}', repeat=False)
    yield stream("POST a", 200, headers=producer, body="[2, 3]", repeat=False)
    yield stream("POST a", 204, headers=producer, body="[2, 3]")
    yield stream("POST a", 409, headers=producer | {"producer-seq": "5"}, body="4")
    yield stream("POST a", 400, headers=JSON, body="no JSON")
    yield stream("HEAD a", 200)
    yield stream("GET a", 200, form="text")
    yield stream("GET a?offset=-1&live=long-poll", 200, form="text")
    yield stream("POST a", 204, headers={"stream-closed": "true"})
    yield stream("GET a?offset=-1&live=sse", 200)
    yield stream("PATCH a", 405)
    yield stream("DELETE a", 204, repeat=False)
    yield stream("GET a", 404)
    yield http(at, "GET /metrics", form="metrics")
    yield stop("gateway")
    if "check" in (programs.help("loglog-streams") or "").partition("Options:")[0]:
        yield run("loglog-streams check")
        yield run("loglog-streams check --data missing", 1)


def kafka() -> Iterator[Step]:
    """The routes and commands of a Kafka gateway that has a topic and a group."""
    at = ["{kafka}"]
    yield run("loglog-kafka --no-such-flag", 2)
    yield run("loglog-kafka topics --gateway {kafka}", 1)
    yield from (node(1), ready(1))
    yield start("kafka", ["loglog-kafka", "--endpoints", "{client1}", "--listen", "{kafka}"])
    for path in ("/health/ready", "/health/live"):
        yield http(at, f"GET {path}", form="text")
    for name, asked in kafka_client.traffic().items():
        yield {"name": name, "do": "kafka", "at": at, "request": asked.hex()}
    yield http(at, "GET /topics", wait_for={"json [].settings.retention.ms": "string"})
    yield http(at, "GET /groups", wait_for={"json [].lag.kept": "integer"})
    for route in ("GET /state", "POST /checkpoint"):
        yield http(at, route)
    yield http(at, "GET /nothing", 404, form=None)
    for command in ("topics", "groups", "checkpoint"):
        yield run(f"loglog-kafka {command} --gateway {{kafka}} --json")
    errors = {"sample loglog_kafka_errors_total": "code"}
    yield http(at, "GET /metrics", form="metrics", wait_for=errors)
    yield stop("kafka")


def daemon() -> Iterator[Step]:
    """A daemon with both gateways and an archiver: their commands and routes."""
    admin, web, text = ["{admin1}"], ["{gateway}"], {"content-type": "text/plain"}
    parts = {"kafka.listen": "{kafka}", "streams.listen": "{gateway}", "archive.url": "./archive"}
    yield node(1, parts)
    yield http(["{admin1}", "{kafka}", "{gateway}"], "GET /health/ready", form=None)
    yield loglog("status --check")
    for name, asked in kafka_client.traffic().items():
        yield {"name": name, "do": "kafka", "at": ["{kafka}"], "request": asked.hex()}
    yield loglog("topics list --json", wait_for={"json []": "object"})
    yield loglog("groups list --json", wait_for={"json []": "object"})
    yield http(web, "PUT /v1/stream/a", 201, headers=JSON, body="[1, 2]", form=None, repeat=False)
    yield http(web, "GET /v1/stream/a?last=1", form="text")
    stale, present = ({**JSON, "if-match": it} for it in ('"stale"', "*"))
    yield http(web, "POST /v1/stream/a", 412, headers=stale, body="3", form=None)
    yield http(web, "POST /v1/stream/a", 204, headers=present, body="3", form=None, repeat=False)
    yield http(web, "PUT /v1/stream/a", 412, headers={**JSON, "if-none-match": "*"}, form=None)
    yield http(web, "PUT /v1/stream/b", 201, headers=text, form=None, repeat=False)
    for path in ("streams", "streams?limit=1", "v1/topic/kept/0?offset=-1"):
        yield http(web, f"GET /{path}")
    yield loglog("append -m plain", repeat=False)
    for path in (
        "retention", "entries/page", "kafka/topics", "kafka/topic?name=kept",
        "kafka/records?topic=kept", "kafka/groups", "kafka/group?name=group", "streams/streams",
        "streams/stream?name=a", "streams/messages?name=a",
    ):
        yield http(admin, f"GET /api/{path}")
    yield http(admin, "GET /api/parts")
    yield http(admin, "GET /metrics", form="metrics")
    for words in (
        "status", "names list", "topics describe kept", "groups describe group", "streams list",
    ):
        yield loglog(f"{words} --json")
    yield loglog("read --service-entries --json -n 1")
    yield loglog("topics describe missing", 6)
    yield loglog("names release kafka/checkpoint", 1)
    for words in (
        "topics create made retention.ms=86400000 --partitions 2",
        "topics set made retention.ms=3600000 --yes",
        "topics delete made --yes",
        "groups reset group --to end --yes",
        "groups delete group --yes",
        "streams delete b --yes",
    ):
        yield loglog(f"{words} --json", repeat=False)
    yield run("loglog-kafka clean --gateway {kafka} --json")
    for lines in ("a\n", "a\nb\n"):
        yield loglog("append --writer rows -q", stdin=lines, form="text")
    yield loglog("tail -n 3", form="text")
    yield stop("node 1")
    yield run("loglog restore ./archive restored --from hold --json", repeat=False)
    yield run("loglog setup 127.0.0.1 --kafka --streams", repeat=False)


def bench() -> Iterator[Step]:
    """The shortest run of each benchmark, for the fields of its report."""
    brief = "--duration '100 ms'"
    yield from (node(1), ready(1))
    for words in (
        f"append {brief} --warmup '0 s' --in-flight 4 --admin {{admin1}}",
        f"tail {brief} --warmup '0 s'",
        "read --fill '16 KiB' --rounds 1",
        "follow --followers 2 --woken 2 --wakes 2",
        f"scale {brief} --connections 2 --rounds 1",
        f"embedded {brief} --in-flight 4 --rounds 1",
        f"recovery {brief} --in-flight 4 --sizes '64 KiB' --starts 1",
    ):
        yield loglog(f"bench {words} --json")


def all_for(programs: Programs) -> dict[str, list[Step]]:
    found = {"commands": commands(programs), "admin": admin(programs), "bench": bench()}
    if programs.has("certs"):
        found["secured"] = secured()
    if programs.help("loglog-streams"):
        found["gateway"] = gateway(programs)
    if programs.help("loglog-kafka"):
        found["kafka"] = kafka()
    if programs.has_services():
        found["daemon"] = daemon()
    return {name: list(steps) for name, steps in found.items()}
