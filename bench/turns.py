"""Runs two `loglog bench append` in turns of 50 ms.

A machine's speed drifts by more than most changes are worth, but slowly. Short turns share it
fairly. Each run has half of the time, so its rate is doubled.
"""
import json, os, signal, subprocess, time

TURN = 0.05


def pairs(commands, rounds):
    """For each round, the reports of both commands. They take turns at beginning."""
    ways = [(1, -1)[number % 2] for number in range(rounds)]
    return [in_turns(commands[::way])[::way] for way in ways]


def in_turns(commands):
    rest = "--warmup 3s --duration 6s --verify none --json".split()
    runs = [
        subprocess.Popen(command + rest, stdout=subprocess.PIPE, start_new_session=True)
        for command in commands
    ]
    due = time.monotonic()
    try:
        # One that has ended keeps its turns, or the other would have the machine to itself.
        while any(run.poll() is None for run in runs):
            for goes_on, waits in (runs, runs[::-1]):
                tell(waits, signal.SIGSTOP)
                tell(goes_on, signal.SIGCONT)
                due += TURN
                time.sleep(max(0, due - time.monotonic()))
    finally:
        for run in runs:
            tell(run, signal.SIGKILL)
    reports = [json.load(run.stdout) for run in runs]
    return [report | {"entries_per_s": 2 * report["entries_per_s"]} for report in reports]


def tell(run, what):
    if run.poll() is None:
        os.killpg(run.pid, what)
