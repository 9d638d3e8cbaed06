#!/usr/bin/python3
"""Damaged memory in a cluster that has nodes of the last release.

    test/e2e/repair_mixed.py --server build/release/gofish --old OLD/gofish
"""

import sys

from repair import Vote
from rolling_update import old_from
from support.fixture import run


class Mixed(Vote):
    def form_with_old(self, *seats):
        """The first node owns the key."""
        cluster = self.spread()
        for seat in seats:
            cluster[seat].binary = OLD
        self.form(cluster)

    def test_old_followers_get_no_damaged_copy(self):
        self.form_with_old(1, 2)
        self.damage(self.leader)
        self.check_repaired(self.leader)

    def test_an_old_follower_is_repaired(self):
        self.form_with_old(1)
        self.damage(self.followers[0])
        self.check_repaired(self.followers[0])

    def test_an_old_leader_is_not_asked_for_a_copy(self):
        self.form_with_old(0)
        self.damage(self.leader)
        for node in self.followers:
            node.wait_log("still differs")
        self.leader.kill()
        self.leader = self.followers[0]
        self.check_repaired()


if __name__ == "__main__":
    OLD = old_from(sys.argv)
    run()
