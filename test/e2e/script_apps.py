#!/usr/bin/python3
"""Job queues, locks and rate limiters that need scripts. The libraries are unmodified, and the server
has its default settings. The programs that use the libraries are in clients/.

SixNodes runs them all once more, through one plain address of a spread cluster.
"""

import json
import os
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import redis

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from spread_nodes import Spread                                   # noqa: E402
from support import node, resp                                    # noqa: E402
from support.fixture import ServerCase, eventually, run, shell    # noqa: E402

HOUR_S = 3600


class NodeLibraries(ServerCase):
    @classmethod
    def setUpClass(cls):
        node.install()
        super().setUpClass()

    def test_bullmq(self):
        node.run_program(self, "bullmq.mjs", PORT=self.server.port)

    def test_redlock(self):
        node.run_program(self, "redlock.mjs", PORT=self.server.port)

    def test_rate_limiter_flexible(self):
        node.run_program(self, "rate_limiter_flexible.mjs", PORT=self.server.port)


class WorkerPrograms(ServerCase):
    def setUp(self):
        super().setUp()
        self.environment = {"REDIS_URL": f"redis://127.0.0.1:{self.server.port}/0"}

    def start(self, *arguments):
        """Start a worker. It is killed after the test, with its child processes."""
        worker = subprocess.Popen(arguments, cwd=node.SOURCES, start_new_session=True,
                                  env={**os.environ, **self.environment})
        self.addCleanup(worker.wait)
        self.addCleanup(os.killpg, worker.pid, signal.SIGKILL)

    def submit(self, interpreter, name):
        """Run the program that submits jobs, and return its output."""
        status, output, errors = shell([interpreter, os.path.join(node.SOURCES, name)], timeout=90,
                                       environment=self.environment)
        self.assertEqual(status, 0, output + errors)
        return output

    def test_celery_returns_results(self):
        self.start(sys.executable, "-m", "celery", "--quiet", "--app", "celery_tasks", "worker",
                   "--concurrency", "2")
        self.assertEqual(json.loads(self.submit(sys.executable, "celery_tasks.py")),
                         {"single": 3, "chain": 113, "chord": 90, "retried": 2,
                          "failed": "TypeError"})

    def test_sidekiq_runs_scheduled_jobs(self):
        self.start("/usr/bin/sidekiq", "--require", "./sidekiq_jobs.rb")
        self.submit("/usr/bin/ruby", "sidekiq_jobs.rb")
        eventually(lambda: self.client.call("LLEN", "notes").value >= 20, timeout=60)
        self.assertCountEqual(resp.plain(self.client.call("LRANGE", "notes", 0, -1)),
                              [b"%s %d" % (when, n) for when in (b"now", b"scheduled")
                               for n in range(10)])
        self.check(resp.number(1), "ZCARD", "schedule")


class RedisPyLock(ServerCase):
    def setUp(self):
        super().setUp()
        self.redis = redis.Redis("127.0.0.1", self.server.port)
        self.addCleanup(self.redis.connection_pool.disconnect)

    def test_no_update_is_lost(self):
        def increment(_):
            with self.redis.lock("lock", sleep=0.001, blocking_timeout=60):
                self.redis.set("count", int(self.redis.get("count") or 0) + 1)

        with ThreadPoolExecutor(4) as threads:
            list(threads.map(increment, range(60)))
        self.assertEqual(self.redis.get("count"), b"60")

    def test_only_the_owner_extends_and_releases(self):
        first, second = (self.redis.lock("lock", timeout=HOUR_S) for _ in range(2))
        self.assertTrue(first.acquire())
        self.assertFalse(second.acquire(blocking=False))
        first.extend(HOUR_S)
        self.assertGreater(self.redis.ttl("lock"), HOUR_S)
        first.reacquire()
        self.assertLessEqual(self.redis.ttl("lock"), HOUR_S)

        self.redis.pexpire("lock", 1)
        self.assertTrue(second.acquire())
        self.assertRaises(redis.exceptions.LockNotOwnedError, first.release)
        self.assertTrue(second.owned())

    def test_release_loads_its_script_again_after_a_flush(self):
        for _ in range(2):
            with self.redis.lock("lock"):
                self.redis.script_flush()
            self.assertFalse(self.redis.exists("lock"))


class SixNodes(NodeLibraries, WorkerPrograms, RedisPyLock):
    """The server is a node of a spread cluster, and no founder."""

    @classmethod
    def setUpClass(cls):
        node.install()
        cluster = cls.enterClassContext(Spread(size=6, cores=(1, 2, 1, 1, 1, 2)))
        cluster.wait_settled()
        cls.server = cluster[5]

    @classmethod
    def tearDownClass(cls):
        """The context stops the nodes."""


if __name__ == "__main__":
    run()
