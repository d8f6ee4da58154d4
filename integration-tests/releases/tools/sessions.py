"""Runs the steps of a session, and records each with the facts that were observed.

The tests take the same steps with today's programs. In a step, {name} stands for what an earlier
step has kept under this name, or else for a free address. The facts are:

    exit, status, stdout, body     as they were
    answer                         that of a Kafka gateway, in hex
    header NAME                    its value, or "present"
    json PATH                      the types there, such as "integer|null"; [] is any element
    metric NAME                    its type
    sample NAME                    the names of its labels
"""

import json
import re
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import kafka_client
from programs import Programs, Reply, Workplace, free_address, request, until, write_json

Step = dict[str, Any]
Facts = defaultdict[str, set[str]]

TYPES = {
    type(None): "null", bool: "boolean", int: "integer", float: "float", str: "string",
    list: "array", dict: "object",
}
# The values of these headers are the same in every run.
CONSTANT_HEADERS = ("content-type", "stream-closed", "stream-up-to-date", "producer-")
VARYING_HEADERS = ("stream-", "etag", "location", "allow", "access-control-", "cache-control")


def shape(value: object, path: str = "") -> Iterator[tuple[str, str]]:
    yield f"json {path or '.'}", TYPES[type(value)]
    if isinstance(value, dict):
        for key, inner in value.items():
            # The cursor of an archive in a folder has that folder's path, a new one each run.
            if not key.startswith("archive/"):
                yield from shape(inner, f"{path}.{key}")
    elif isinstance(value, list):
        for inner in value:
            yield from shape(inner, f"{path}[]")


def content(text: str, form: str | None, name: str) -> Iterator[tuple[str, str]]:
    if form == "text":
        yield name, text
    elif form == "json":
        while text := text.lstrip():
            value, length = json.JSONDecoder().raw_decode(text)
            yield from shape(value)
            text = text[length:]
    elif form == "metrics":
        for line in text.splitlines():
            if line.startswith("# TYPE "):
                yield f"metric {line.split()[2]}", line.split()[3]
            elif not line.startswith("#"):
                labels = re.findall(r'[{,](\w+)="', line)
                yield f"sample {re.split('[{ ]', line)[0]}", ",".join(sorted(labels))


def facts_of(reply: Reply, form: str | None) -> Iterator[tuple[str, str]]:
    yield "status", str(reply.status)
    for name, value in reply.headers.items():
        if name.startswith(CONSTANT_HEADERS):
            yield f"header {name}", value
        elif name.startswith(VARYING_HEADERS):
            yield f"header {name}", "present"
    yield from content(reply.body, form, "body")


class Session:
    def __init__(self, place: Workplace) -> None:
        self.place = place
        self.values: defaultdict[str, str] = defaultdict(free_address)

    def fill(self, text: str) -> str:
        return re.sub(r"{(\w+)}", lambda name: self.values[name[1]], text)

    def observe(self, step: Step) -> Iterator[tuple[str, str]]:
        line = [self.fill(word) for word in step.get("line", [])]
        addresses = [self.fill(address) for address in step.get("at", [])]
        form = step.get("form")
        match step["do"]:
            case "write":
                (self.place.folder / step["file"]).write_text(self.fill(step["text"]))
                (self.place.folder / step["file"]).chmod(0o600)
            case "start":
                self.place.start(step["process"], line)
            case "stop":
                yield "exit", str(self.place.stop(step["process"]))
            case "run":
                environment = {name: self.fill(it) for name, it in step.get("env", {}).items()}
                done = self.place.run(line, step.get("stdin", ""), environment)
                self.stderr = done.stderr.decode()
                if "keep" in step:
                    self.values[step["keep"]] = done.stdout.decode().strip()
                yield "exit", str(done.returncode)
                yield from content(done.stdout.decode() if form else "", form, "stdout")
            case "http":
                for address in addresses:
                    asked = step["method"], step["path"], step.get("headers"), step.get("body", "")
                    yield from facts_of(request(address, *asked), form)
            case "kafka":
                for address in addresses:
                    answer = kafka_client.exchange(address, bytes.fromhex(step["request"]))
                    yield "answer", answer.hex()
            case "actors":
                for address in addresses:
                    listed = request(address, "GET", f"/api/actors?kind={step['kind']}")
                    for actor in json.loads(listed.body)["actors"]:
                        reply = request(address, "GET", f"/api/actors/{actor['name']}")
                        # A connection may have ended since it was listed.
                        if reply.status == 200:
                            yield from facts_of(reply, "json")

    def take(self, step: Step) -> Step:
        """`expect` has facts that must hold, and is waited for if the step may be repeated."""
        expected: dict[str, str] = step.pop("expect", {})
        self.stderr = ""
        facts: Facts = defaultdict(set)

        def holds() -> bool:
            facts.clear()
            for name, value in self.observe(step):
                facts[name].add(value)
            return all(
                value in facts[name] if name.startswith("json") else {value} == facts[name]
                for name, value in expected.items()
            )

        try:
            assert until(step["name"], holds) if step.get("repeat") else holds()
        except (AssertionError, TimeoutError):
            found = {name: facts[name] for name in expected}
            raise RuntimeError(f"{step}: {found}, not {expected}. {self.stderr}") from None
        return {**step, "facts": {name: "|".join(sorted(it)) for name, it in facts.items()}}


def record(programs: Programs, steps: list[Step], to: Path) -> None:
    with programs.workplace() as place:
        session = Session(place)
        write_json(to, [session.take(step) for step in steps])
