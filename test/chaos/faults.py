"""What goes wrong. Each fault begins in a healthy cluster, and undoes its damage before it returns.

`scene` is the Scene of chaos.py. `victim` is the leader more often than not.
"""

import contextlib
import os
import time

from checker import DONE
from machines import FAKETIME, publish_names


@contextlib.contextmanager
def killed(*nodes):
    for node in nodes:
        node.pause()   # so that all of them stop at once
    for node in nodes:
        node.kill()
    yield
    for node in nodes:
        node.start()


@contextlib.contextmanager
def paused(node):
    node.pause()
    yield
    node.resume()


@contextlib.contextmanager
def cut(node, others, outgoing=True, incoming=True):
    """Packets vanish without notice. Clients still reach every node."""
    links = [(node, other) for other in others if outgoing]
    links += [(other, node) for other in others if incoming]
    for source, target in links:
        source.drop_packets_to(target, True)
    yield
    for source, target in links:
        source.drop_packets_to(target, False)


def crash(scene, victim):
    with killed(victim):
        scene.serves_without(victim)


def terminate(scene, victim):
    victim.end()
    scene.serves_without(victim)
    victim.start()


def hang(scene, victim):
    with paused(victim):
        scene.serves_without(victim)


def hand_over(scene, victim):
    for _ in range(5):
        scene.leader().ask("FAILOVER")
        scene.linger(0.5)


def isolate(scene, victim):
    with cut(victim, scene.others(victim)):
        scene.serves_without(victim)


def cut_outgoing(scene, victim):
    with cut(victim, scene.others(victim), incoming=False):
        scene.serves_without(victim)


def cut_incoming(scene, victim):
    with cut(victim, scene.others(victim), outgoing=False):
        scene.serves_without(victim)


def bridge(scene, victim):
    """The victim reaches only one node, which reaches all."""
    unreachable = scene.others(victim)[1:]
    with cut(victim, unreachable):
        scene.serves_without(victim, *unreachable)


def wrong_clock(scene, victim):
    """A key with ten minutes to live survives, also when the victim restarts and leads."""
    scene.ask("SET", "lease", "held", "EX", 600)
    victim.shift_clock(scene.dice.choice((-86400, -5, 5, 3600, 86400)))
    time.sleep(2)   # libfaketime keeps the old value so long
    scene.serves_without()
    crash(scene, victim)
    scene.heal()
    hand_over(scene, victim)
    assert scene.ask("EXISTS", "lease") == 1, "one wrong clock has expired a key"
    victim.shift_clock(0)
    time.sleep(2)


def full_disk(scene, victim):
    """The data must grow, because the log reuses the files that it has."""
    fillers = []

    def is_noticed():
        victim.fill_disk()
        fillers.append(f"filler:{len(fillers)}")
        victim.ask("SET", fillers[-1], os.urandom(200_000))
        return b"aof_last_write_status:err" in (victim.ask("INFO", "persistence") or b"")

    scene.wait("the disk to be full", is_noticed)
    scene.serves_without(victim)
    if scene.dice.random() < 0.5:
        crash(scene, victim)
        scene.serves_without(victim)
    victim.free_disk()
    scene.ask("DEL", *fillers)


def wipe(scene, victim):
    with killed(victim):
        victim.wipe()
        scene.linger()


def miss_rewrite(scene, victim):
    with killed(victim):
        scene.serves_without(victim)
        scene.leader().ask("BGREWRITEAOF")
        scene.serves_without(victim)


def crash_in_rewrite(scene, victim):
    scene.leader().ask("BGREWRITEAOF")
    scene.linger(0.05)
    crash(scene, victim)


def lose_majority(scene, victim):
    """Nothing is read or written until one of them is back."""
    lost = scene.others(victim)[:len(scene.nodes) // 2]
    with killed(*lost):
        with killed(victim):
            start = time.monotonic()
            scene.linger(5)
            served = [op for op in scene.clients.operations()
                      if op.start > start and op.outcome == DONE]
            assert not served, f"a minority has served {served[0]}"
        scene.serves_without(*lost)


def move_all(scene, victim):
    """All restart with new addresses, and their names follow a little later."""
    with killed(*scene.nodes):
        for node in scene.nodes:
            node.change_address()
    scene.linger()
    publish_names(scene.nodes)


def storm(scene, victim):
    """Short faults overlap, and hit nodes that still recover from the last one."""
    kinds = (killed, paused, lambda node: cut(node, scene.others(node)))
    for _ in range(5):
        with contextlib.ExitStack() as stack:
            for node in scene.others()[:scene.dice.randint(1, 2)]:
                stack.enter_context(scene.dice.choice(kinds)(node))
                scene.linger(1)
        scene.linger(1)


FAULTS = {fault.__name__: fault for fault in (
    crash, terminate, hang, hand_over, isolate, cut_outgoing, cut_incoming, bridge, full_disk, wipe,
    miss_rewrite, crash_in_rewrite, lose_majority, move_all, storm,
    *([wrong_clock] if FAKETIME else []))}
