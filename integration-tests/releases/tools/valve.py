"""A proxy between a gateway and its node, which stops that gateway at an exact step."""

import socket
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress

from programs import free_address


class Valve:
    """Once `closes` is true of some bytes, neither they nor later ones reach the node."""

    def __init__(self, node: str) -> None:
        self.node, self.address = node, free_address()
        self.closes: Callable[[bytes], bool] = lambda _: False
        self.closed = threading.Event()

    @contextmanager
    def opened(self) -> Iterator[Valve]:
        with socket.create_server(split(self.address)) as listener:
            threading.Thread(target=self._accept, args=[listener], daemon=True).start()
            yield self

    def _accept(self, listener: socket.socket) -> None:
        with suppress(OSError):
            while True:
                gateway, node = listener.accept()[0], socket.create_connection(split(self.node))
                for ends in (gateway, node, True), (node, gateway, False):
                    threading.Thread(target=self._carry, args=ends, daemon=True).start()

    def _carry(self, source: socket.socket, to: socket.socket, is_request: bool) -> None:
        with suppress(OSError):
            while data := source.recv(4096):
                if is_request and (self.closed.is_set() or self.closes(data)):
                    self.closed.set()
                else:
                    to.sendall(data)
            to.shutdown(socket.SHUT_WR)


def split(address: str) -> tuple[str, int]:
    host, port = address.split(":")
    return host, int(port)
