#!/usr/bin/python3
"""Two linked sites are updated in turn, under load. --old PROGRAM is the last release."""

import sys

from rolling_update import old_from
from site_load import Load
from site_nodes import Site, SitesCase, cut, link, settle
from support.fixture import binary, eventually, run


def version_of(site):
    words = site.ask("SITE.LIST")[0]
    return words[words.index(b"version") + 1]


OF_NEW_TYPES = (*(b"ERR unknown command '" + it for it in (b"AR", b"CF.", b"V")), b"ERR the cluster's version is too low")


class Update(SitesCase):
    def update(self, site):
        for node in site.nodes:
            node.end()
            node.binary = binary()
            node.start()
            site.wait_ready()

    def test_the_link_rises_with_the_last_node(self):
        sites = east, west = [self.enterContext(Site(layout, program=OLD)) for layout in ("node", "spread")]
        link(*sites, "ALLOW-RACES")
        east.ask("RPUSH", "s:jobs", "old")
        with Load(sites, seed=1, refusals=OF_NEW_TYPES) as load:
            load.advance()
            self.update(east)
            load.advance()
            with cut(*sites):
                load.advance()
            load.advance()
            self.assertEqual(version_of(east), 1)
            self.update(west)
            self.assertTrue(eventually(lambda: list(map(version_of, sites)) == [2, 2], 60))
            load.advance()
        load.check()
        with cut(*sites):
            east.ask_all([("LPOP", "s:jobs"), ("RPUSH", "s:jobs", "east")])
            west.ask("RPUSH", "s:jobs", "west")
        settle(*sites)
        self.both(sites, ("SORT", "s:jobs", "ALPHA"), [b"east", b"west"])


if __name__ == "__main__":
    OLD = old_from(sys.argv)
    run()
