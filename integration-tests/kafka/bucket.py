"""A small S3 on loopback with one bucket, which a test can take down or take objects from."""

import re
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Self
from urllib.parse import parse_qsl, urlsplit

URL = "s3://bucket/log"
DATE = "2026-01-01T00:00:00Z"


class Bucket(ThreadingHTTPServer):
    """The key `writer` may do everything, `reader` may list and read, and any other is unknown."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.objects: dict[str, bytes] = {}
        self.is_down = False

    def __enter__(self) -> Self:
        threading.Thread(target=self.serve_forever, daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()

    def handle_error(self, *_: object) -> None:
        """Tests kill its clients."""

    def variables(self, key: str = "writer") -> list[str]:
        """The beginning of a command that uses this bucket."""
        place = [f"AWS_ENDPOINT=http://127.0.0.1:{self.server_port}", "AWS_ALLOW_HTTP=true"]
        return ["env", *place, f"AWS_ACCESS_KEY_ID={key}", "AWS_SECRET_ACCESS_KEY=made-up"]

    def segments(self) -> list[str]:
        return sorted(name for name in list(self.objects) if name.endswith(".seg"))

    def listing(self, query: dict[str, str]) -> bytes:
        rows = "".join(
            f"<Contents><Key>{name}</Key><Size>{len(data)}</Size>"
            f"<LastModified>{DATE}</LastModified></Contents>"
            for name, data in sorted(self.objects.copy().items())
            if name.startswith(query["prefix"]) and name > query.get("start-after", "")
        )
        return f"<ListBucketResult>{rows}</ListBucketResult>".encode()


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    # Otherwise each small answer waits 40 ms for the acknowledgement of its headers.
    disable_nagle_algorithm = True
    server: Bucket

    def log_message(self, *_: object) -> None:
        pass

    def decide(self, sent: bytes) -> tuple[int, bytes, dict[str, str]]:
        bucket, url = self.server, urlsplit(self.path)
        name, query = url.path.removeprefix("/bucket/"), dict(parse_qsl(url.query))
        caller = self.headers["Authorization"].partition("Credential=")[2].partition("/")[0]
        if bucket.is_down:
            return 503, b"<html>\n<p>Back soon</p>\n</html>", {}
        if caller != "writer" and (caller != "reader" or self.command != "GET"):
            return 403, b"<Error><Code>AccessDenied</Code></Error>", {}
        if self.command == "DELETE":
            bucket.objects.pop(name, None)
            return 204, b"", {}
        if self.command == "POST":
            # That is how 0.3.0 deletes.
            name = re.findall("<Key>(.*?)<", sent.decode())[0]
            bucket.objects.pop(name, None)
            done = f"<DeleteResult><Deleted><Key>{name}</Key></Deleted></DeleteResult>"
            return 200, done.encode(), {}
        if self.command == "PUT":
            if "If-None-Match" in self.headers and name in bucket.objects:
                return 412, b"", {}
            bucket.objects[name] = sent
            return 200, b"", {}
        if "list-type" in query:
            return 200, bucket.listing(query), {}
        if (data := bucket.objects.get(name)) is None:
            return 404, b"<Error><Code>NoSuchKey</Code></Error>", {}
        if "Range" not in self.headers:
            return 200, data, {}
        first, last = map(int, re.findall(r"\d+", self.headers["Range"]))
        return 206, data[first : last + 1], {"Content-Range": f"bytes {first}-{last}/{len(data)}"}

    def answer(self) -> None:
        sent = self.rfile.read(int(self.headers.get("Content-Length", "0")))
        status, body, headers = self.decide(sent)
        self.send_response(status)
        for name, value in {**headers, "ETag": '"e"', "Content-Length": str(len(body))}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_PUT = do_POST = do_DELETE = answer
