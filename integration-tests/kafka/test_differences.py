"""The manual has the list of the comparison with Kafka."""

import re
import tomllib
import unittest

from cluster import ROOT


class QuickDifferences(unittest.TestCase):
    def test_the_manuals_table_follows_the_list(self):
        listed = (ROOT / "integration-tests/kafka/compare/differences.toml").read_text()
        rows = [f"| {it['area']} | {it['reason']} |" for it in tomllib.loads(listed)["difference"]]
        page = (ROOT / "docs/kafka.md").read_text()
        table = re.search(r"\| Area \| Difference \|\n.*\n((?:\|.*\n)+)", page)[1]
        self.assertEqual(table.splitlines(), rows)
