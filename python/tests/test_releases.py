"""Holds the installed package against the record of every release."""

import json
import runpy
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import loglog

RELEASES = Path(__file__).resolve().parents[2] / "integration-tests/releases"
RECORDS = sorted(RELEASES.glob("*/python"))
POSITIONAL = ("positional_only", "positional_or_keyword")


def accepts(now, then):
    """Whether a parameter takes every argument that the recorded one took, to the same effect."""
    is_wider = now["kind"] == "positional_or_keyword" and not then["kind"].startswith("var_")
    is_named = then["kind"] in ("positional_or_keyword", "keyword_only")
    return (
        (now["kind"] == then["kind"] or is_wider)
        and (now["name"] == then["name"] or not is_named)
        and ("default" not in then or now.get("default") == then["default"])
    )


def takes_every_call(now, then):
    """Whether these parameters take every call that the recorded ones took."""
    unmatched = list(now)
    for position, old in enumerate(then):
        if old["kind"] in POSITIONAL:
            candidates = now[position : position + 1]
        elif old["kind"] == "keyword_only":
            candidates = [new for new in now if new["name"] == old["name"]]
        else:
            candidates = [new for new in now if new["kind"] == old["kind"]]
        if not candidates or not accepts(candidates[0], old):
            return False
        unmatched.remove(candidates[0])
    return all("default" in new or new["kind"].startswith("var_") for new in unmatched)


def still_holds(now, then):
    return (
        now is not None
        and now["is"] == then["is"]
        and set(then.get("bases", [])) <= set(now.get("bases", []))
        and takes_every_call(now.get("parameters", []), then.get("parameters", []))
    )


class Releases(unittest.TestCase):
    def setUp(self):
        self.assertTrue(RECORDS)

    def test_every_public_name_keeps_its_kind_bases_and_parameters(self):
        describe = [sys.executable, "-B", RELEASES / "tools/python_interface.py"]
        today = json.loads(subprocess.check_output(describe))
        for record in RECORDS:
            for name, then in json.loads((record / "interface.json").read_text()).items():
                with self.subTest(release=record.parent.name, name=name):
                    now = today.get(name)
                    self.assertTrue(still_holds(now, then), f"{then} has become {now}")

    def test_the_program_of_each_release_runs(self):
        for record in RECORDS:
            with self.subTest(release=record.parent.name), tempfile.TemporaryDirectory() as folder:
                program = [sys.executable, "-B", record / "program.py"]
                subprocess.run(program, cwd=folder, check=True, timeout=300)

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
