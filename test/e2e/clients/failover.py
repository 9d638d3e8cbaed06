"""redis-py in three modes. cluster_clients.py describes what this program does."""

import itertools
import logging
import os
import sys
import threading
import time

import redis
from redis.backoff import ExponentialBackoff
from redis.cluster import ClusterNode
from redis.retry import Retry

NODES = [("127.0.0.1", int(port)) for port in sys.argv[1:]]
MODES = os.environ["MODES"].split()
RETRY = {"retry": Retry(ExponentialBackoff(cap=1, base=0.05), 10),
         "retry_on_error": [redis.ConnectionError]}
TLS = {"ssl": True, "ssl_ca_certs": os.environ["TLS_CA"], "ssl_certfile": os.environ.get("TLS_CERT"),
       "ssl_keyfile": os.environ.get("TLS_KEY")} if "TLS_CA" in os.environ else {}
SCRIPT = "return redis.call('GET', KEYS[1])"


def say(*words):
    os.write(1, (" ".join(map(str, words)) + "\n").encode())


def cluster_client():
    """See docs/cluster.md. A spread cluster, which has no Sentinel, needs the default."""
    return redis.RedisCluster(startup_nodes=[ClusterNode(*node) for node in NODES],
                              dynamic_startup_nodes="sentinel" not in MODES, **TLS)


def work(name, client):
    for number in itertools.count():
        key = f"{name}:{number}"
        try:
            client = client or cluster_client()
            client.set(key, key)
            values = {client.get(key), client.eval(SCRIPT, 1, key)}
            say(name, "ok" if values == {key.encode()} else "wrong", key)
        except (redis.RedisError, redis.exceptions.RedisClusterException) as error:
            say(name, "error", repr(error))
        except IndexError as error:   # RedisCluster 4.3 keeps the old roles, and finds no master
            say(name, "error", repr(error))
            client = None
        time.sleep(0.01)


logging.disable()   # RedisCluster logs a traceback for each retry
for item in {
    "redis-py/plain": redis.Redis(*NODES[0], **RETRY, **TLS),
    "redis-py/cluster": cluster_client(),
    "redis-py/sentinel": redis.Sentinel(NODES, sentinel_kwargs=TLS).master_for("mymaster", **RETRY, **TLS),
}.items():
    if item[0].split("/")[1] in MODES:
        threading.Thread(target=work, args=item, daemon=True).start()
sys.stdin.read()
