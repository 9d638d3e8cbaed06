#!/usr/bin/python3
"""The tool archives a cluster of the last release, also while that is updated node by node.

    test/e2e/backup_release.py --server build/release/gofish --old OLD/gofish
"""

import os
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

import backup_cuts                                 # noqa: E402
from backup_cuts import NO_REWRITES, OPTIONS       # noqa: E402
from rolling_update import old_from                # noqa: E402
from spread_nodes import Spread, info              # noqa: E402
from support.fixture import binary, run            # noqa: E402


class Update(backup_cuts.Case):
    def test_an_archive_goes_on_through_it(self):
        cluster = self.enterContext(Spread(*OPTIONS, *NO_REWRITES, partitions=8, copies_count=3, secret=True,
                                           program=OLD))
        cluster.wait_settled()

        def update():
            for node in cluster:
                node.end()
                node.binary = binary()
                node.start()
                cluster.wait_settled()
                self.wait_archived()

        self.check_through(cluster.nodes, update)
        self.assertTrue(any("cmdstat_archive|mark" in info(node, "commandstats") for node in cluster))


if __name__ == "__main__":
    OLD = old_from(sys.argv)
    run()
