"""Opens the services that each release has stored, with the installed package."""

import runpy
import tempfile
import unittest
from pathlib import Path

import loglog

RELEASES = Path(__file__).resolve().parents[2] / "integration-tests/releases"


class Releases(unittest.TestCase):
    def test_the_stored_service_of_each_release_opens(self):
        unpack = runpy.run_path(RELEASES / "tools/images.py")["unpack"]
        programs = sorted(RELEASES.glob("*/python/service.py"))
        self.assertTrue(programs)
        settings = {"cluster.id": "10910910910910ab", "data.free_min": "1 MiB"}
        for program in programs:
            release = program.parents[1]
            with self.subTest(release=release.name), tempfile.TemporaryDirectory() as folder:
                unpack(release / "data/services.hex", Path(folder))
                with loglog.Node(Path(folder, "1"), settings) as node:
                    runpy.run_path(program)["check"](node.log)


if __name__ == "__main__":
    unittest.main()
