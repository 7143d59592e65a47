"""Runs tests side by side, each in a process of its own, and only as many as the processors can serve.

An idle cluster costs processor time too. On a saturated machine more tests would therefore take longer in
sum, and their nodes would rightly take each other for sick hosts.
"""

import collections
import contextlib
import multiprocessing
import multiprocessing.connection
import os
import pathlib
import signal
import sys
import tempfile
import time

ALWAYS = 3  # So many tests run however busy the machine is.
SPARE_SHARE = 0.2  # A further test starts if this share of the processors' time was spare.
INTERVAL_S = 1.0
ENDING_SIGNALS = (signal.SIGTERM, signal.SIGINT, signal.SIGHUP)


class Processors:
    def __init__(self):
        self.measured_at, self.ticks = time.monotonic(), self.read()

    @staticmethod
    def read():
        """The ticks that were spare, and all ticks. Jobs of a low priority give way, so theirs are spare."""
        ticks = [int(word) for word in pathlib.Path("/proc/stat").read_text().split()[1:9]]
        _user, nice, _system, idle, io_wait, *_ = ticks
        return nice + idle + io_wait, sum(ticks)

    def have_time(self):
        """Is true at most once in an interval, so that each new test is measured before the next starts."""
        if time.monotonic() - self.measured_at < INTERVAL_S:
            return False
        before, self.ticks, self.measured_at = self.ticks, self.read(), time.monotonic()
        return self.ticks[0] - before[0] > SPARE_SHARE * (self.ticks[1] - before[1])


class Child:
    """Calls `work(test)` in a new process, with a temporary folder that ends with it."""

    def __init__(self, work, test):
        self.test, self.begin = test, time.monotonic()
        self.scratch = tempfile.TemporaryDirectory(prefix="warren-test-", ignore_cleanup_errors=True)
        os.chmod(self.scratch.name, 0o755)
        self.results, sender = multiprocessing.Pipe(duplex=False)
        self.process = multiprocessing.get_context("fork").Process(target=self._main, args=(work, sender))
        self.process.start()
        sender.close()

    def _main(self, work, sender):
        for number in ENDING_SIGNALS:
            signal.signal(number, signal.SIG_DFL)
        os.setsid()  # Linux may share the processors among sessions, and each node has its own.
        tempfile.tempdir = self.scratch.name
        sender.send(work(self.test))

    def result(self):
        """What `work` has returned, or None if the process has died."""
        with contextlib.suppress(EOFError):
            return self.results.recv()
        return None

    def end(self):
        """The test's cluster is tied to the process, and ends with it."""
        self.process.kill()
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.join()
        self.results.close()
        self.scratch.cleanup()


def run(tests, work, report, most):
    """Calls `report(test, result, seconds)` as each test ends. At most `most` tests run at a time."""
    waiting, running, processors = collections.deque(tests), {}, Processors()
    for number in ENDING_SIGNALS:
        signal.signal(number, lambda got, _frame: sys.exit(128 + got))
    try:
        while waiting or running:
            while waiting and len(running) < most and (len(running) < ALWAYS or processors.have_time()):
                child = Child(work, waiting.popleft())
                running[child.results] = child
            for results in multiprocessing.connection.wait(list(running), INTERVAL_S / 4):
                child = running[results]
                report(child.test, child.result(), time.monotonic() - child.begin)
                running.pop(results).end()
    finally:
        for child in running.values():
            child.end()
