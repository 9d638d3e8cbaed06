"""Runs the clients, each in a thread, while faults strike."""

import random
import threading
import time
import traceback

import links
import noise
import probes
from appends import appender
from faults import Faults
from feeds import feeder
from run import brief
from tokens import fencer, ring


def clients_for(plan):
    """Those of the plan whose checks it can promise."""
    applies = {
        **dict.fromkeys((noise.mixer, noise.blaster, noise.admin, appender, ring, probes.cacher), True),
        noise.filler: plan.ballast,
        feeder: plan.feed,
        **dict.fromkeys((links.near_writer, links.far_writer, links.cutter), plan.site),
        fencer: plan.has_log,
        probes.counter: plan.keeps_writes,
        probes.sleeper: plan.keeps_writes,
        probes.twin: plan.keeps_writes and "volatile" not in plan.policy,
        probes.searcher: plan.keeps_writes and not (plan.flushes and plan.wide),
        probes.listener: not plan.loses_nodes,
    }
    by_name = {client.__name__: client for client in applies}
    names = ("mixer", "mixer", "admin", "cacher", "feeder") if plan.source else plan.clients
    return [by_name[name] for name in names if applies[by_name[name]]]


def serve(client, run, chance):
    while run.goes_on(0.05):
        try:
            client(run, chance)
        except OSError:
            pass
        except Exception:
            run.found("a reply that the client cannot use",
                      f"{traceback.format_exc()[-600:]}{run.latest.get(threading.current_thread())}")
        run.latest.pop(threading.current_thread(), None)


def load(layout, seconds):
    run, faults = layout.run, Faults(layout)
    threads = [threading.Thread(target=serve, name=client.__name__, daemon=True,
                                args=(client, run, random.Random(run.chance.random())))
               for client in clients_for(run.plan)]
    for thread in threads:
        thread.start()
    end = run.now() + seconds
    while run.now() < end:
        run.patiently(faults.limit_memory, run.chance.random() < 0.6)
        time.sleep(run.chance.uniform(1, 3))
        run.patiently(faults.limit_memory, False)   # a full node may rightly refuse copies
        if run.plan.faults:
            faults.strike()
    run.is_over.set()
    run.wait_for("answered", lambda: not any(thread.is_alive() for thread in threads), lambda: "".join(
        f"\n{it.name} since {it.begin:.1f}: {brief(it.requests[len(it.replies):]):.160}"
        for it in run.unanswered()))
    layout.wait_healthy()
