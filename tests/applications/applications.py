"""Runs the publisher and the workers of an application, and records what they report."""

import collections
import contextlib
import functools
import itertools
import os
import pathlib
import signal
import subprocess
import threading
import time

from harness import TOP

BUILD = pathlib.Path(os.environ.get("WARREN_BUILD_DIR", TOP / "build")).resolve() / "applications"
PROGRAMS = pathlib.Path(__file__).resolve().parent / "programs"
JARS = ":".join(f"/usr/share/java/{jar}.jar" for jar in ("amqp-client", "slf4j-api", "slf4j-simple"))
JAVA = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-cp", f"{BUILD}:{JARS}"]
COMMANDS = {
    "Celery": ["/usr/bin/python3", PROGRAMS / "celery_jobs.py"],
    "Java client": [*JAVA, "Jobs"],
    "Bunny": ["ruby", PROGRAMS / "bunny_jobs.rb"],
    "amqp-connection-manager": ["node", PROGRAMS / "connection_manager.mjs"],
    "Symfony Messenger": ["php", "-d", "include_path=/usr/share/php", PROGRAMS / "messenger.php"],
    "Pika": ["/usr/bin/python3", PROGRAMS / "pika_jobs.py"],
}
JOB_INTERVAL_S = 0.25
RESTART_DELAY_S = 2


def prepare():
    """Compiles the Java programs, and fetches the npm packages once per checkout."""
    for source in PROGRAMS.glob("*.java"):
        compiled = BUILD / f"{source.stem}.class"
        if not compiled.exists() or compiled.stat().st_mtime < source.stat().st_mtime:
            subprocess.run(["javac", "-proc:none", "-cp", JARS, "-d", BUILD, source], check=True)
    if not (PROGRAMS / "node_modules" / ".package-lock.json").exists():
        subprocess.run(["npm", "ci", "--no-audit", "--no-fund", "--ignore-scripts"], cwd=PROGRAMS, check=True)


class Service:
    """A program that is started again when it exits, as under systemd.

    `on_report` gets the first two words of each line of output, and ("exited", "") after an exit.
    """

    def __init__(self, host, command, env, log_name, on_report):
        self._command, self._env = host.inside(*command), host.environment(env)
        self._log, self._on_report = open(host.log / log_name, "a", buffering=1), on_report
        self._stopped, self._lock = threading.Event(), threading.Lock()
        self._start()
        threading.Thread(target=self._supervise, daemon=True).start()

    def _start(self):
        self._process = subprocess.Popen(self._command, env=self._env, bufsize=0, start_new_session=True,
                                         stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self._log)

    def _supervise(self):
        with self._log:
            while True:
                for line in self._process.stdout:
                    text = line.decode(errors="replace")
                    self._log.write(f"{time.strftime('%T')} {text}")
                    if len(words := text.split()) >= 2:
                        self._on_report(*words[:2])
                self._log.write(f"{time.strftime('%T')} exited with {self._process.wait()}\n")
                self._stopped.wait(RESTART_DELAY_S)
                with self._lock:
                    if self._stopped.is_set():
                        return
                    self._start()
                self._on_report("exited", "")

    def write(self, line):
        with contextlib.suppress(BrokenPipeError):
            self._process.stdin.write(f"{line}\n".encode())

    def kill(self):
        with self._lock, contextlib.suppress(ProcessLookupError):
            if self._process.poll() is None:
                os.killpg(self._process.pid, signal.SIGKILL)

    def stop(self):
        self._stopped.set()
        self.kill()


class Application:
    """One publisher and its workers, which share the queue `jobs` of a virtual host.

    Jobs are numbered from 1. `sent` has those that the library accepted, and `done` counts their executions.
    """

    def __init__(self, name, host, nodes, vhost):
        self.name, self.vhost = name, vhost
        self.sent, self.done, self.last_job = set(), collections.Counter(), 0
        self._burst_end, self._answered, self._finished = 0, threading.Event(), threading.Event()
        self.workers, self._newest_job_on, self._lock = [], {}, threading.Lock()
        self.add_worker(host, nodes)
        self.publisher = self._start("publish", host, nodes, self._on_publish)
        threading.Thread(target=self._submit_jobs, daemon=True).start()

    def _start(self, role, host, nodes, on_report):
        env = {"NODES": ",".join(nodes), "VHOST": self.vhost, "PATH": os.environ["PATH"]}
        return Service(host, [*COMMANDS[self.name], role], env, f"{self.vhost}-{role}er.log", on_report)

    def add_worker(self, host, nodes):
        self._newest_job_on[host.name] = 0
        self.workers.append(self._start("work", host, nodes, functools.partial(self._on_work, host.name)))

    def _on_work(self, host_name, word, job):
        if word == "done":
            with self._lock:
                self.done[int(job)] += 1
            self._newest_job_on[host_name] = max(self._newest_job_on[host_name], int(job))

    def _on_publish(self, word, job):
        if word == "sent":
            self.sent.add(int(job))
        if word in ("sent", "failed", "exited"):
            self._answered.set()

    def _submit_jobs(self):
        for self.last_job in itertools.count(1):
            self._answered.clear()
            self.publisher.write(self.last_job)
            self._answered.wait()
            if self._finished.wait(0 if self.is_in_burst() else JOB_INTERVAL_S):
                return

    def begin_burst(self, jobs):
        self._burst_end = self.last_job + jobs

    def is_in_burst(self):
        return self.last_job < self._burst_end

    def has_done_job_after(self, job):
        """Whether each of the workers has."""
        return min(self._newest_job_on.values()) > job

    def missing_jobs(self):
        return self.sent - set(self.done)

    def finish_publishing(self):
        self._finished.set()

    def stop(self):
        self.finish_publishing()
        self._answered.set()
        self.publisher.stop()
        for worker in self.workers:
            worker.stop()
