"""Kafka's protocol, by the descriptions of its messages in Kafka's own jar. Messages are dicts."""

import io
import json
import re
import socket
import struct
import zipfile
from pathlib import Path

NUMBERS = {"bool": "?", "int8": "b", "int16": "h", "uint16": "H", "int32": "i", "int64": "q"}
NUMBERS = {name: struct.Struct(">" + code) for name, code in {**NUMBERS, "float64": "d"}.items()}
NO_UUID = bytes(16)
API_VERSIONS = 18


def versions(text):
    if text == "none":
        return range(0)
    first, _, last = text.rstrip("+").partition("-")
    return range(int(first), 1000 if text.endswith("+") else int(last or first) + 1)


def varint(number):
    return bytes([number]) if number < 0x80 else bytes([number & 0x7F | 0x80]) + varint(number >> 7)


def take_varint(source):
    (byte,) = source.read(1)
    return byte if byte < 0x80 else byte & 0x7F | take_varint(source) << 7


def default_of(field):
    kind, given = field["type"], field.get("default")
    if given == "null":
        return None
    if kind in NUMBERS:
        return int(str(given or 0).lower().replace("true", "1").replace("false", "0"), 0)
    empty = {"string": given or "", "uuid": NO_UUID, "bytes": b"", "records": b""}
    return empty.get(kind, [] if kind.startswith("[]") else {})


class Codec:
    """One version of one message. It skips values for which that version has no field."""

    def __init__(self, description, version):
        self.version = version
        self.is_flexible = version in versions(description["flexibleVersions"])
        self.common = {it["name"]: it["fields"] for it in description.get("commonStructs", [])}
        self.fields = self.present(description["fields"])

    def present(self, fields):
        return [self.prepared(it) for it in fields if self.version in versions(it["versions"])]

    def prepared(self, field):
        inner = field.get("fields") or self.common.get(field["type"].removeprefix("[]"))
        return {
            **field,
            "fields": self.present(inner or []),
            "absent": default_of(field),
            "is_tagged": self.version in versions(field.get("taggedVersions", "none")),
            "is_nullable": self.version in versions(field.get("nullableVersions", "none")),
        }

    def length(self, count, kind):
        return varint(count + 1) if self.is_flexible else NUMBERS[kind].pack(count)

    def take_length(self, source, kind):
        return take_varint(source) - 1 if self.is_flexible else self.take(source, kind, None)

    def encode(self, message, resolve, fields=None):
        """`resolve` replaces each value."""
        parts = [
            self.put(resolve(message.get(it["name"], it["absent"])), it["type"], it, resolve)
            for it in (self.fields if fields is None else fields)
            if not it["is_tagged"]
        ]
        return b"".join(parts) + bytes(self.is_flexible)

    def put(self, value, kind, field, resolve):
        if kind in NUMBERS:
            return NUMBERS[kind].pack(value)
        if kind == "uuid":
            return value
        width = "int16" if kind == "string" else "int32"
        if kind in ("string", "bytes", "records") or kind.startswith("[]"):
            if value is None:
                return self.length(-1 if field["is_nullable"] else 0, width)
            if kind.startswith("[]"):
                items = [self.put(resolve(it), kind[2:], field, resolve) for it in value]
                return self.length(len(items), width) + b"".join(items)
            data = value.encode() if kind == "string" else value
            return self.length(len(data), width) + data
        if value is None:
            return b"\xff"
        mark = b"\1" if field["is_nullable"] and kind == field["type"] else b""
        return mark + self.encode(value, resolve, field["fields"])

    def decode(self, source, fields=None):
        fields = self.fields if fields is None else fields
        message = {
            it["name"]: None if it["is_tagged"] else self.take(source, it["type"], it)
            for it in fields
        }
        for _ in range(take_varint(source) if self.is_flexible else 0):
            tag, data = take_varint(source), io.BytesIO(source.read(take_varint(source)))
            for it in fields:
                if it["is_tagged"] and int(it["tag"]) == tag:
                    message[it["name"]] = self.take(data, it["type"], it)
        return message

    def take(self, source, kind, field):
        if kind in NUMBERS:
            return NUMBERS[kind].unpack(source.read(NUMBERS[kind].size))[0]
        if kind == "uuid":
            return source.read(16)
        if kind in ("string", "bytes", "records") or kind.startswith("[]"):
            count = self.take_length(source, "int16" if kind == "string" else "int32")
            if count < 0:
                return None
            if kind.startswith("[]"):
                return [self.take(source, kind[2:], field) for _ in range(count)]
            return source.read(count).decode() if kind == "string" else source.read(count)
        if field["is_nullable"] and kind == field["type"] and source.read(1) == b"\xff":
            return None
        return self.decode(source, field["fields"])


class Protocol:
    def __init__(self, kafka: Path):
        self.descriptions, self.codecs = {}, {}
        with zipfile.ZipFile(next(kafka.glob("libs/kafka-clients-*.jar"))) as jar:
            for name in jar.namelist():
                if re.fullmatch(r"common/message/\w+(Request|Response)\.json", name):
                    found = json.loads(re.sub(r"(?m)^\s*//.*", "", jar.read(name).decode()))
                    self.descriptions[found["name"]] = found
        requests = [it for it in self.descriptions.values() if it["type"] == "request"]
        self.keys = {it["name"].removesuffix("Request"): it["apiKey"] for it in requests}

    def codec(self, name, version):
        if (name, version) not in self.codecs:
            self.codecs[name, version] = Codec(self.descriptions[name], version)
        return self.codecs[name, version]


class Connection:
    def __init__(self, protocol, address, resolve=lambda it: it):
        host, _, port = address.rpartition(":")
        self.protocol, self.resolve = protocol, resolve
        self.socket = socket.create_connection((host, int(port)), timeout=120)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def close(self):
        self.socket.close()

    def send(self, name, version, message):
        codec, self.sent = self.protocol.codec(f"{name}Request", version), (name, version)
        data = struct.pack(">hhih", self.protocol.keys[name], version, 7, 6) + b"tester"
        data += bytes(codec.is_flexible) + codec.encode(message, self.resolve)
        self.socket.sendall(struct.pack(">i", len(data)) + data)

    def read(self, count):
        data = b""
        while len(data) < count:
            if not (more := self.socket.recv(count - len(data))):
                raise ConnectionResetError
            data += more
        return data

    def receive(self):
        name, version = self.sent
        codec = self.protocol.codec(f"{name}Response", version)
        source = io.BytesIO(self.read(struct.unpack(">i", self.read(4))[0]))
        source.read(4 + (codec.is_flexible and self.protocol.keys[name] != API_VERSIONS))
        answer = codec.decode(source)
        assert not source.read(), f"the answer to {name} {version} is too long"
        return answer

    def ask(self, name, version, **message):
        self.send(name, version, message)
        return self.receive()

    def offered(self):
        """The versions of each request."""
        names = {key: name for name, key in self.protocol.keys.items()}
        each = [it for it in self.ask("ApiVersions", 0)["ApiKeys"] if it["ApiKey"] in names]
        return {names[it["ApiKey"]]: range(it["MinVersion"], it["MaxVersion"] + 1) for it in each}
