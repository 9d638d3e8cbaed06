#!/usr/bin/python3
"""Runs the code of docs/coordination.md, on one node and through the kill of a cluster's leader."""

import re
import threading
import time
import types
import unittest
from concurrent.futures import Future
from pathlib import Path

import redis
from cluster_nodes import Cluster
from support.fixture import eventually, run, start_server
from support.server import PATIENCE

PAGE = Path(__file__).resolve().parents[2] / "docs" / "coordination.md"
CONNECT, FIND_LEADER, *RECIPES = re.findall(r"```python\n(.*?)```", PAGE.read_text(), re.S)


class Resigned(Exception):
    pass


class Case(unittest.TestCase):
    def load(self, connect, **servers):
        """No timeout or lease runs out by chance, unless a test shortens it."""
        for name, server in servers.items():
            connect = connect.replace(f'"{name}", 6379', f'"127.0.0.1", {server.port}')
        self.page = types.ModuleType("recipes")
        exec(re.sub(r"timeout=\d+", "timeout=120", connect) + "".join(RECIPES), vars(self.page))
        self.page.LEASE_SECONDS, self.page.BLOCK_MS = 3600, 100
        self.rev = self.page.rev
        self.addCleanup(self.page.db.connection_pool.disconnect)

    def wait(self, condition):
        self.assertTrue(eventually(condition, 60))

    def start(self, function, *arguments):
        """Runs it in a thread. Returns a function that waits for its result."""
        future = Future()

        def work():
            try:
                future.set_result(function(*arguments))
            except Exception as error:
                future.set_exception(error)

        threading.Thread(target=work, daemon=True).start()
        return lambda: future.result(120 * PATIENCE)

    def sees(self, follower, values):
        self.start(lambda: values in follower)()

    def waiters(self):
        return [lease for lock in self.rev("INFO", "LOCKS") for lease in lock[4]]

    def lease_of(self, path):
        return next((entry[4] for entry in self.rev("GET", path)[1]), None)

    def candidate(self, name):
        """Returns a function that makes it resign as soon as it leads."""
        resigns = threading.Event()

        def step(_):
            if resigns.wait(0.05):
                raise Resigned

        result = self.start(self.page.campaign, "/leader", name, step)
        return lambda: (resigns.set(), self.assertRaises(Resigned, result))

    def instance(self, address):
        """Returns a function that makes it leave."""
        stop = threading.Event()
        result = self.start(self.page.announce, "mail", address, stop)
        return lambda: (stop.set(), result())

    def worker(self, name, handle):
        """Returns a function that makes it stop."""
        stop = threading.Event()
        result = self.start(self.page.work, name, handle, stop)
        return lambda: (stop.set(), result())

    def token_of(self, path):
        with self.page.lock(path) as holder:
            return holder.token

    def check_through(self, fault):
        """Each recipe is in use during the fault, and keeps what it has."""
        resign = self.candidate("ann")
        leave = self.instance("a:25")
        services = self.page.follow("/services/")
        self.sees(services, {"/services/mail/a:25": "a:25"})
        settings = self.page.follow("/config/")
        self.assertEqual(next(settings), {})
        next_settings = self.start(next, settings)
        self.wait(lambda: self.page.leader("/leader") == "ann")
        jobs, done = {f"job{i}" for i in range(20)}, set()
        stops = [self.worker(name, done.add) for name in ("w1", "w2")]
        with self.page.lock("/lock") as holder:
            first = self.start(self.token_of, "/lock")
            self.wait(self.waiters)
            second = self.start(self.token_of, "/lock")
            self.wait(lambda: len(self.waiters()) == 2)
            for i, job in enumerate(jobs):
                self.page.schedule(job, time.time() + i / 10)
            # A write to a tree commits the schedule, as `durability sync` would.
            self.page.db.pipeline().zadd(self.page.SCHEDULE, {"late": 2e10}).execute_command("REV.SET", "app", "/x", 1).execute()
            before = self.rev("GET", "", "PREFIX")
            fault()
            self.assertEqual(self.rev("GET", "", "PREFIX"), before)
        self.assertTrue(holder.token < first() < second())
        self.wait(lambda: done == jobs)
        for stop in stops:
            stop()
        self.rev("SET", "/config/timeout", 30)
        self.assertEqual(next_settings(), {"/config/timeout": "30"})
        leave()
        self.sees(services, {})
        resign()
        self.assertIsNone(self.page.leader("/leader"))


class OneNode(Case):
    def setUp(self):
        self.server = self.enterContext(start_server())
        self.load(CONNECT, gofish=self.server)

    def test_no_deposit_is_lost(self):
        for result in [self.start(self.page.deposit, 5) for _ in range(20)]:
            result()
        self.assertEqual(self.page.db.get("balance"), "100")
        self.assertEqual(self.rev("INFO", "LEASES"), [])

    def test_a_former_holder_cannot_write(self):
        with self.page.lock("/locks/balance") as holder:
            self.rev("LEASE", "REVOKE", holder.lease.id)
            self.page.deposit(5)
            self.assertRaisesRegex(redis.ResponseError, "^FENCED", holder.run, ("SET", "balance", 0))
        self.assertEqual(self.page.db.get("balance"), "5")

    def test_a_waiter_replaces_its_lost_lease(self):
        with self.page.lock("/lock") as holder:
            token = self.start(self.token_of, "/lock")
            self.wait(self.waiters)
            self.rev("LEASE", "REVOKE", *self.waiters())
            self.wait(self.waiters)
        self.assertGreater(token(), holder.token)

    def test_a_lease_is_renewed(self):
        def outlives_its_time():
            self.page.LEASE_SECONDS *= 2
            with self.page.Lease() as lease, self.page.ignoring("NOLEASE"):
                time.sleep(1.5 * self.page.LEASE_SECONDS)
                return self.rev("LEASE", "TTL", lease.id) and lease.is_alive()

        self.page.LEASE_SECONDS = 0.25
        self.wait(outlives_its_time)

    def test_a_lease_ends_without_the_server(self):
        self.page.LEASE_SECONDS = 0.5
        with self.page.Lease() as lease:
            self.server.kill()
            self.wait(lambda: not lease.is_alive())
        self.server.restart()
        self.wait(lambda: self.rev("INFO", "LEASES") == [])

    def test_a_deposed_leader_is_a_candidate_again(self):
        ann_resigns = self.candidate("ann")
        self.wait(lambda: self.page.leader("/leader") == "ann")
        bo_resigns = self.candidate("bo")
        self.wait(self.waiters)
        self.rev("DEL", "/leader")
        self.assertEqual(self.page.leader("/leader"), "bo")
        self.wait(self.waiters)
        bo_resigns()
        self.assertEqual(self.page.leader("/leader"), "ann")
        ann_resigns()

    def test_an_instance_returns_after_its_lease_is_lost(self):
        self.page.LEASE_SECONDS = 3
        leave = self.instance("a:25")
        self.wait(lambda: self.lease_of("/services/mail/a:25"))
        self.page.db.delete("app")
        self.wait(lambda: self.lease_of("/services/mail/a:25"))
        leave()

    def test_a_follower_reads_again_when_the_history_is_gone(self):
        settings = self.page.follow("/config/")
        self.assertEqual(next(settings), {})
        self.rev("SET", "/config/old", 1)
        self.sees(settings, {"/config/old": "1"})
        self.rev("LIMIT", "HISTORY", 1)
        self.rev("DEL", "/config/old")
        self.rev("SET", "/config/new", "")
        self.sees(settings, {"/config/new": ""})
        self.page.db.delete("app")
        self.sees(settings, {})

    def test_a_job_outlives_its_worker(self):
        def crash(_):
            raise Resigned

        done = []
        self.page.schedule("later", time.time() + 3600)
        self.page.schedule("soon", time.time() + 0.1)
        self.assertRaises(Resigned, self.start(self.page.work, "ann", crash, threading.Event()))
        stop = self.worker("ann", done.append)
        self.wait(lambda: done)
        stop()
        self.assertEqual((done, self.page.db.keys()), (["soon"], [self.page.SCHEDULE]))

    def test_a_missing_password_is_no_outage(self):
        self.page.db.config_set("requirepass", "secret")
        self.page.db.connection_pool.disconnect()
        self.assertRaises(redis.AuthenticationError, self.start(self.rev, "INFO"))

    def test_a_crash(self):
        self.check_through(lambda: (self.server.kill(), self.server.restart()))


class Failover(Case):
    def setUp(self):
        self.cluster = self.enterContext(Cluster("--partitions", 8))
        self.cluster.wait_ready()
        self.leader = self.cluster.wait_leader()

    def test_through_a_follower(self):
        self.load(CONNECT, gofish=self.cluster.others(self.leader)[0])
        self.check_through(self.leader.kill)

    def test_with_a_client_that_finds_the_leader(self):
        self.load(CONNECT + FIND_LEADER, **{f"node{i + 1}": self.cluster[i] for i in range(3)})
        self.check_through(self.leader.kill)

    def test_no_acknowledged_deposit_is_lost(self):
        tried, done, stop = [], [], threading.Event()

        def work():
            while not stop.is_set():
                with self.page.ignoring("OUTAGE"):
                    tried.append(1)
                    self.page.deposit(1)
                    done.append(1)

        def adds_up():
            with self.page.ignoring("OUTAGE"):
                return len(done) <= int(self.page.db.get("balance")) <= len(tried)

        self.load(CONNECT, gofish=self.cluster.others(self.leader)[0])
        results = [self.start(work) for _ in range(3)]
        self.wait(lambda: len(done) > 10)
        self.leader.kill()
        goal = len(done) + 10
        self.wait(lambda: len(done) > goal)
        stop.set()
        for result in results:
            result()
        self.wait(adds_up)


if __name__ == "__main__":
    run()
