"""The first record with a real client of Kafka. `pytest -s` shows how long it took."""

import os
import time
from contextlib import closing

import pytest
from confluent_kafka import Consumer, Producer

# As in the other tests of `.ci/soak`, the exact time limit holds only on an idle machine.
SLACK = 1 if os.environ.get("LOGLOG_ALONE") == "1" else 10


# Three daemons must first find each other and elect a leader.
@pytest.mark.parametrize(("fixture", "seconds_max"), [("loglogd", 1), ("loglog_cluster", 3)])
def test_a_group_gets_the_first_record_in_time(
    request: pytest.FixtureRequest, fixture: str, seconds_max: int
) -> None:
    began = time.monotonic()
    servers = {"bootstrap.servers": request.getfixturevalue(fixture).kafka}
    ready = time.monotonic() - began
    producer = Producer(servers)
    producer.produce("orders", b"apple")
    assert producer.flush(60) == 0
    group = {"group.id": "billing", "auto.offset.reset": "earliest"}
    with closing(Consumer({**servers, **group})) as consumer:
        consumer.subscribe(["orders"])
        record = consumer.poll(60)
        first = time.monotonic() - began
        assert record is not None and record.value() == b"apple"
    print(f"\n{fixture}: ready after {ready:.2f} s, first Kafka record after {first:.2f} s")
    assert first < seconds_max * SLACK
