"""The clients' timeouts, which are their defaults divided by one factor, and a storm's patience."""

import http.client
import subprocess
import time
from collections.abc import Callable

# So an outage of 16 s outlasts a delivery timeout of five minutes. The servers' times stay.
SCALE = 20


def _scaled(defaults: dict[str, int]) -> dict[str, int]:
    return {name: default // SCALE for name, default in defaults.items()}


# The times in librdkafka's CONFIGURATION.md that are above a second and follow from no other.
# The rest are pauses between requests, and shorter ones would only take processor time.
COMMON = _scaled(
    {
        "api.version.request.timeout.ms": 10_000,
        "metadata.recovery.rebootstrap.trigger.ms": 300_000,
        "reconnect.backoff.max.ms": 10_000,
        "socket.connection.setup.timeout.ms": 30_000,
        "topic.metadata.propagation.max.ms": 30_000,
        "topic.metadata.refresh.interval.ms": 300_000,
    }
)
IDEMPOTENT = _scaled(
    {"message.timeout.ms": 300_000, "request.timeout.ms": 30_000, "socket.timeout.ms": 60_000}
)
TRANSACTIONAL = _scaled({"request.timeout.ms": 30_000, "transaction.timeout.ms": 60_000})
CONSUMER = _scaled(
    {
        "auto.commit.interval.ms": 5000,
        "coordinator.query.interval.ms": 600_000,
        "max.poll.interval.ms": 300_000,
        "socket.timeout.ms": 60_000,
    }
)
# Members of classic groups bring these times. With the new protocol they are the group's settings.
CLASSIC = _scaled({"heartbeat.interval.ms": 3000, "session.timeout.ms": 45_000})
GROUP = _scaled({"consumer.heartbeat.interval.ms": 5000, "consumer.session.timeout.ms": 45_000})
GROUP_DELAY_MS = 3000 // SCALE
DELIVERY_SECONDS = IDEMPOTENT["message.timeout.ms"] / 1000

# A client or a server that takes longer for one step hangs.
HANG_SECONDS = 60
NO_ANSWER = (OSError, http.client.HTTPException, subprocess.TimeoutExpired)


class Stalled(Exception):
    pass


def wait_for[T](what: str, look: Callable[[], T]) -> T:
    deadline, cause = time.monotonic() + HANG_SECONDS, ""
    print(f"{time.strftime('%T', time.gmtime())} waiting for {what}", flush=True)
    while time.monotonic() < deadline:
        try:
            if found := look():
                return found
        except NO_ANSWER as error:
            cause = f" ({error})"
        time.sleep(0.2)
    raise Stalled(f"waited {HANG_SECONDS} s for {what}{cause}")
