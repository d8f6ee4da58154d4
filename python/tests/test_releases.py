"""Holds the installed package against each release: its stored services, and its manual."""

import re
import runpy
import subprocess
import sys
import tempfile
import unittest
from contextlib import contextmanager
from pathlib import Path

import loglog

RELEASES = Path(__file__).resolve().parents[2] / "integration-tests/releases"
SETTINGS = {"cluster.id": "10910910910910ab", "data.free_min": "1 MiB"}
unpack = runpy.run_path(RELEASES / "tools/images.py")["unpack"]


@contextmanager
def node_on(image):
    """A node on a copy of recorded data, and the folder of that copy."""
    with tempfile.TemporaryDirectory() as folder:
        unpack(image, Path(folder))
        with loglog.Node(Path(folder, "1"), SETTINGS) as node:
            yield node, Path(folder)


class Releases(unittest.TestCase):
    def recorded(self, pattern):
        found = sorted(RELEASES.glob(f"*/{pattern}"))
        self.assertTrue(found)
        return found

    def examples(self, page):
        """The Python blocks of that page in each release's manual, as one program."""
        pages = (it.read_text() for it in self.recorded(f"manual/docs/{page}"))
        return ["\n".join(re.findall(r"```python\n(.*?)```", it, re.DOTALL)) for it in pages]

    def run_beside_a_node(self, code):
        """Returns what it prints."""
        address = "127.0.0.1:0"
        with (
            tempfile.TemporaryDirectory() as folder,
            loglog.Node(Path(folder, "node"), {"listen.client": address}) as node,
        ):
            code = code.replace("19194", node.address.split(":")[1])
            line = [sys.executable, "-c", code]
            return subprocess.check_output(line, cwd=folder, text=True, timeout=200)

    def test_a_stored_service_opens(self):
        for program in self.recorded("python/service.py"):
            with node_on(program.parents[1] / "data/services.hex") as (node, _):
                runpy.run_path(program)["check"](node.log)

    def test_timed_services_open_with_and_without_their_folder(self):
        for program in self.recorded("python/stores.py"):
            for store in "python", "new":
                with node_on(program.parents[1] / "data/stores.hex") as (node, folder):
                    runpy.run_path(program)["check"](node.log, folder / store)

    def test_the_guide_runs(self):
        for code in self.examples("python.md"):
            printed = self.run_beside_a_node(code)
            self.assertIn("withdrew 3']\nbalance: 30\nstill the leader: True", printed)

    def test_the_smallest_client_of_the_protocol_runs(self):
        for code in self.examples("reference/protocol.md"):
            self.assertEqual(self.run_beside_a_node(code), "b'hello'\n")

    def test_a_service_migrates_to_its_next_version(self):
        steps = """
with log.replicated("tickets", Tickets) as old:
    assert old.propose({"name": "anna", "count": 6})
with log.replicated("tickets", CountedTickets) as new:
    print(new.propose({"name": "bert", "count": 5}), new.read(lambda it: it.total))
"""
        for code in self.examples("changing-services.md"):
            program = f"import loglog\nlog = loglog.connect('127.0.0.1:19194')\n{code}{steps}"
            self.assertEqual(self.run_beside_a_node(program), "False 6\n")


if __name__ == "__main__":
    unittest.main()
