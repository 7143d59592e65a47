"""Samples the call stacks of a test bed's nodes with `perf record`."""

import itertools
import os
import pathlib
import signal
import subprocess
import tempfile

from attribution import ToolError, output_of

SAMPLES_A_SECOND = 4000


class Recorder:
    """Records from start() until stacks(). A node that starts later needs a call of its own."""

    def __init__(self, bed, program):
        self.bed, self.program = bed, program
        self.folder = tempfile.TemporaryDirectory(prefix="warren-profile-")
        self.recordings, self.pipes = {}, []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()
        for descriptor in self.pipes:
            os.close(descriptor)
        self.folder.cleanup()

    def start(self, *names):
        """Returns when perf samples the nodes of these hosts, or of all hosts."""
        pids = [str(pid) for host in self.bed if not names or host.name in names for pid in host.servers()]
        path = pathlib.Path(self.folder.name) / f"{len(self.recordings)}.data"
        (perf_reads, commands), (answers, perf_writes) = os.pipe(), os.pipe()
        with open(path.with_suffix(".log"), "w") as log:
            self.recordings[path] = subprocess.Popen(
                ["perf", "record", "--event=cpu-clock", f"--freq={SAMPLES_A_SECOND}", "--call-graph=fp",
                 "--no-buildid", "--no-bpf-event", "--delay=-1", f"--control=fd:{perf_reads},{perf_writes}",
                 f"--pid={','.join(pids)}", f"--output={path}"],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, pass_fds=(perf_reads, perf_writes))
        self.pipes += [perf_reads, commands, answers]  # perf gives up if its control channel closes.
        os.write(commands, b"enable\n")
        os.close(perf_writes)
        if not os.read(answers, 16).startswith(b"ack"):
            raise ToolError(f"perf record has failed: {path.with_suffix('.log').read_text().strip()[-500:]}")

    def stop(self):
        for process in self.recordings.values():
            process.send_signal(signal.SIGINT)
        for process in self.recordings.values():
            process.wait()

    def stacks(self):
        """For each sample, the offsets in the program from the top of the stack to the first other frame."""
        self.stop()
        found = []
        for path in self.recordings:
            text = output_of("perf", "script", f"--input={path}", "--fields=ip,dso", "--no-inline")
            for sample in filter(str.strip, text.split("\n\n")):
                frames = (line.split(maxsplit=1) for line in sample.strip().splitlines())
                own = itertools.takewhile(lambda frame: frame[1] == f"({self.program})", frames)
                found.append([int(offset, 16) for offset, _ in own])
        return found
