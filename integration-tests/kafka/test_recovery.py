"""Follows each row of docs/operations/recovery.md, on the hosts of test_setup.py.

Before each loss, older records, a stream and a program's entries lie in the archive alone.
"""

import json
import re

from cluster import until
from test_setup import ADDRESSES, OPERATOR, PAGE, RECOVERY, HostsWithStore, commands, write

OLD, NEW = "s3://backups/orders", "s3://backups/orders-2"
MAY_GO, IS_NOT_NEEDED = f"{OLD} may go", f"needs nothing of {OLD}. Keep it"
# With these, a few MiB make the gateways pack and the nodes trim.
SMALL = """every = "300 ms"

[segment]
bytes_max = "256 KiB"

[keep]
bytes_max = "2 MiB"

[debug]
cleaner_unit = 1048576
"""
SINGLE_NODE = f"""data.dir = "/var/lib/loglog"
access.open = true
listen.client = "0.0.0.0:19194"
advertise.client = "{ADDRESSES[0]}:19194"
kafka.listen = "0.0.0.0:9092"
streams.listen = "0.0.0.0:4437"
streams.local_age = "1 s"

[archive]
url = "{OLD}"
serve = true
keep = "2 s"
{SMALL}"""
CHAT = "hi " * 10_000
TIERED = "retention.ms=-1 remote.storage.enable=true local.retention.bytes=0"


def records(numbers):
    return "".join(f"{number:08}".ljust(16_000, "v") + "\n" for number in numbers)


class Recovery(HostsWithStore):
    has_tls = True

    def begin(self, window="7 d"):
        """A restore loads a log this small whole, unless a short `window` lets it expire."""
        self.install(*ADDRESSES)
        setup, *rest = commands("## Three machines")
        self.shell(f"{setup} --tier 1s")
        for file in self.folder.glob("cluster/10.*/loglogd.toml"):
            before = file.read_text().partition('keep = "7 d"')[0]
            file.write_text(f'{before}keep = "{window}"\n{SMALL}')
        for line in rest:
            self.enter(line)
        self.data = re.search(r'\ndir = "(/var/.*)"', file.read_text())[1]
        self.fill()

    def fill(self):
        self.exports.append("export $(cat s3.env)")
        self.shell(f"loglog topics create orders {TIERED}")
        self.shell("loglog topics create busy retention.bytes=1")
        self.shell("loglog append -q -m first")
        self.repeat(self.curl(ADDRESSES[0], f"-XPUT -H content-type:text/plain -d '{CHAT}'"))
        self.produce("orders", range(200))
        self.shell("loglog groups reset mail --topic orders --to 7 --yes")
        self.turn_over("the tier", self.is_tiered)
        self.produce("orders", range(200, 220))
        self.shell("loglog append -q -m last")
        self.assertNotIn("first", self.out("loglog read"))

    def json(self, arguments):
        return json.loads(self.out(f"loglog {arguments} --json"))

    def is_tiered(self):
        found = self.json("topics describe orders")
        return found["archived_bytes"] > 0.9 * found["bytes"]

    def is_missed(self, node):
        members = self.json("members list")["members"]
        return any(it["node"] == node and it.get("active") is False for it in members)

    def turn_over(self, what, is_done):
        until(what, lambda: self.produce("busy", range(60)) or is_done(), 180)

    def let_expire(self):
        end = int(self.out("loglog end"))
        self.turn_over("expiry", lambda: self.unexpired_start() > end)

    def unexpired_start(self):
        # So short a window can end during the check, which then prints nothing.
        said = self.out(f"loglog archive check {OLD} --json", check=False)
        return json.loads(said)["start"] if said else 0

    def wait_for(self, endpoint):
        """Until that node or archive has all that the log has now."""
        end = int(self.out("loglog end"))
        # Heartbeats alone are not uploaded at once.
        self.produce("busy", [0])
        self.repeat(f'[ "$(loglog end --stale --endpoints {endpoint})" -ge {end} ]')

    def kcat(self, address, flags, **more):
        if self.has_tls:
            return super().kcat(address, flags, **more)
        return self.out(f"kcat -m 60 -b {address} {flags}", **more)

    def curl(self, address, flags=""):
        if self.has_tls:
            return super().curl(address, flags)
        return f"curl -sSf {flags} http://{address}:4437/v1/stream/chat"

    def produce(self, topic, numbers):
        flags = f"-P -t {topic} -Xenable.idempotence=true -Xbatch.num.messages=4"
        self.kcat(ADDRESSES[0], flags, input=records(numbers))

    def follow(self, heading, page=RECOVERY):
        lines = commands(heading, page)
        self.assertTrue(lines, heading)
        for line in lines:
            self.enter(line)

    def stop(self, *addresses):
        for address in addresses:
            self.shell(f"ssh {address} systemctl stop loglogd")

    def back_up(self, address):
        self.wait_for(address)
        as_daemon = "env $(cat /etc/loglog/environment) runuser -u loglog --"
        self.shell(f"ssh {address} chown loglog /mnt")
        self.shell(f"ssh {address} '{as_daemon} loglog backup {self.data} /mnt/backup'")

    def assert_has_all(self, archive, addresses=ADDRESSES):
        self.repeat("loglog status --check")
        members = self.json("members list")["members"]
        self.assertEqual([it["role"] for it in members], ["voter"] * len(addresses))
        for address in addresses:
            self.repeat(self.curl(address))
            self.assertTrue(self.out(self.curl(address)) == CHAT, "the stream differs")
        found = self.kcat(addresses[-1], "-C -e -t orders")
        self.assertTrue(found == records(range(220)), f"{found.count('\n')} records")
        (position,) = self.json("groups describe mail")["positions"]
        self.assertEqual(position["committed"], 7)
        entries = self.out(f"loglog read --from 0 --endpoints {archive},$LOGLOG_ENDPOINTS")
        self.assertEqual(entries, "first\nlast\n")

    def assert_has_all_without_the_old_archive(self, verdict, addresses=ADDRESSES):
        (check,) = commands("## The old archive", RECOVERY)
        self.assertRegex(self.repeat(check), verdict)
        self.shell(f"curl -sSf -XDELETE '{OPERATOR}:8888/buckets/backups/orders?recursive=true'")
        self.assertNotEqual(self.shell(f"loglog end --endpoints {OLD}", check=False).returncode, 0)
        # The gateways must not serve from what they have cached.
        for address in addresses:
            self.shell(f"ssh {address} systemctl restart loglogd")
        self.assert_has_all(NEW, addresses)
        self.assertEqual(self.json("status --node")["level"], 6)

    def test_mistakes_and_the_loss_of_one_member(self):
        self.begin()
        self.shell("loglog topics delete orders --yes && loglog streams delete chat --yes")
        self.follow("## A deleted topic or stream")
        self.assert_has_all(OLD)

        self.install(ADDRESSES[1])
        # The leader replaces no member that it has heard within the last two election timeouts.
        until("the loss is noticed", lambda: self.is_missed(2))
        self.follow("### Replace a member", PAGE)
        self.assert_has_all(OLD)

        offset = self.json("topics delete orders --purge --yes")["offset"]
        self.wait_for(OLD)
        self.install("10.0.0.4")
        self.follow("## An earlier state", RECOVERY.replace("OFFSET", str(offset)))
        self.assert_has_all(NEW, ["10.0.0.4"])

    def test_most_members_are_lost(self):
        self.begin()
        self.wait_for(ADDRESSES[2])
        self.install(*ADDRESSES[:2])
        self.follow("## Most members are lost")
        # The archive may have a last entry of the gateways that this node lacks.
        self.assert_has_all_without_the_old_archive(f"{MAY_GO}|{IS_NOT_NEEDED}")

    def test_all_members_are_lost(self):
        self.begin(window="2 s")
        self.let_expire()
        self.wait_for(OLD)
        self.install(*ADDRESSES)
        self.follow("## All members are lost")
        self.assert_has_all_without_the_old_archive(MAY_GO)

    def test_a_single_node_is_lost(self):
        def install(settings):
            self.boot(host)
            write(self.folder / f"hosts/{host}/etc/loglog/loglogd.toml", settings)
            self.shell(f"cp s3.env hosts/{host}/etc/loglog/environment")

        host, self.has_tls = ADDRESSES[0], False
        install(SINGLE_NODE)
        self.shell(f"ssh {host} systemctl restart loglogd")
        self.exports.append(f"export LOGLOG_ENDPOINTS={host}")
        self.repeat("loglog status --check")
        self.fill()
        self.let_expire()
        self.wait_for(OLD)
        install(SINGLE_NODE.replace(OLD, NEW))
        self.shell(f"ssh {host} sh -e", input="\n".join(commands("## A single node", RECOVERY)))
        self.assert_has_all_without_the_old_archive(MAY_GO, [host])

    def test_backups_of_all_members_are_restored(self):
        self.begin(window="2 s")
        for address in ADDRESSES:
            self.back_up(address)
        # The archive then has more than the backups, and keeps what they need only by their pins.
        self.shell("loglog topics delete orders --purge --yes")
        self.let_expire()
        self.stop(*ADDRESSES)
        for address in ADDRESSES:
            self.shell(f"ssh {address} mv {self.data} /mnt/lost")
            file = self.folder / f"cluster/{address}/loglogd.toml"
            file.write_text(file.read_text().replace(OLD, NEW))
        self.follow("## Restore a backup")
        self.assert_has_all_without_the_old_archive(IS_NOT_NEEDED)

    def test_one_backup_is_left(self):
        self.begin()
        self.back_up(ADDRESSES[1])
        self.shell(f"cp -a hosts/{ADDRESSES[1]}/mnt/backup .")
        self.install(*ADDRESSES)
        self.shell(f"cp -a backup hosts/{ADDRESSES[2]}/mnt")
        page = RECOVERY.replace("install --recover\n", "install --recover /mnt/backup\n")
        self.follow("## Most members are lost", page)
        self.assert_has_all_without_the_old_archive(IS_NOT_NEEDED)
