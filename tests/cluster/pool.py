"""Runs tests side by side, each in a process of its own, and only as many as the processors can serve.

An idle cluster costs processor time too. On a saturated machine more tests would therefore take longer in
sum, and their nodes would rightly take each other for sick hosts. The shipped timers do so after 400 ms, so
more time is kept spare while a test with those timers runs.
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

# `always` tests run however busy the machine is. A further one starts if `spare_share` of the time was spare.
Limits = collections.namedtuple("Limits", "always spare_share")
WITH_STEADY_TIMERS = Limits(always=3, spare_share=0.1)
WITH_SHIPPED_TIMERS = Limits(always=2, spare_share=0.33)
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

    def have_time(self, spare_share):
        """Is true at most once in an interval, so that each new test is measured before the next starts."""
        if time.monotonic() - self.measured_at < INTERVAL_S:
            return False
        before, self.ticks, self.measured_at = self.ticks, self.read(), time.monotonic()
        return self.ticks[0] - before[0] > spare_share * (self.ticks[1] - before[1])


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
            while waiting and len(running) < most:
                steady = all(test.tolerates_load()
                             for test in (waiting[0], *(child.test for child in running.values())))
                limits = WITH_STEADY_TIMERS if steady else WITH_SHIPPED_TIMERS
                if len(running) >= limits.always and not processors.have_time(limits.spare_share):
                    break
                child = Child(work, waiting.popleft())
                running[child.results] = child
            for results in multiprocessing.connection.wait(list(running), INTERVAL_S / 4):
                child = running[results]
                report(child.test, child.result(), time.monotonic() - child.begin)
                running.pop(results).end()
    finally:
        for child in running.values():
            child.end()
