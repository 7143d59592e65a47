"""The first line of a failure, which may be all that continuous integration keeps."""

import pathlib
import re
import traceback

import pika

WARNING = re.compile(r"^(\S+ \S+) \[(?:warning|error)\] \S+ (?!peer |closing )(.*)", re.M)
MOST_WARNINGS = 3


def places(error):
    """The lines of test files that led to the error, from the test's own to the innermost."""
    frames = [(pathlib.Path(frame.filename).name, frame.lineno)
              for frame in traceback.extract_tb(error.__traceback__)]
    return " > ".join(f"{name}:{line}" for name, line in frames if name.startswith("test_"))


def last_warnings(hosts):
    """The newest comes first. Lines about single connections are left out."""
    found = [(time, host.name, text) for host in hosts for log in host.log.glob("*@*.log")
             for time, text in WARNING.findall(log.read_text(errors="replace"))]
    return [f"{name}: {text:.160}" for _, name, text in sorted(found, reverse=True)[:MOST_WARNINGS]]


def describe(error, hosts):
    text = ": ".join(filter(None, (places(error), type(error).__name__, str(error))))
    if isinstance(error, pika.exceptions.NackError):  # A nack carries no reason.
        text += f"; last warnings: {' | '.join(last_warnings(hosts)) or 'none'}"
    return text
