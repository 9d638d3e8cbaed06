"""The ways in which every_way.py sends calls. Each takes a client and calls, and gives one reply for each call."""

from way_layouts import BUNDLE

MARK = "redis.call('ECHO', '')"   # for has_begun_again


def _bundles(calls):
    return [calls[at:at + BUNDLE] for at in range(0, len(calls), BUNDLE)]


def _split(reply, bundle):
    """An error of the whole is the reply to each call."""
    return reply.value[:len(bundle)] if reply.kind == "*" else [reply] * len(bundle)


def alone(client, calls):
    return [client.call(*call.words) for call in calls]


def pipelined(client, calls):
    return client.pipeline([call.words for call in calls])


def multi(client, calls, more=()):
    return [reply for bundle in _bundles(calls) for reply in _split(
        client.pipeline([("MULTI",), *(call.words for call in bundle), *more, ("EXEC",)])[-1], bundle)]


def multi_with_script(client, calls):
    return multi(client, calls, [("EVAL", "return 1", 0)])


def _eval(bundle, declares):
    """The names stand in the text, so that the server can prove that a script keeps to its declared keys."""
    keys, arguments, texts = [], [], []
    for call in bundle:
        places = [repr(call.words[0].decode())]
        for word in call.words[1:]:
            name, words = ("KEYS", keys) if declares and word in call.keys else ("ARGV", arguments)
            words.append(word)
            places.append(f"{name}[{len(words)}]")
        texts.append(f"redis.pcall({','.join(places)})")
    return "EVAL", f"{MARK} return {{{','.join(texts)}}}", len(keys), *keys, *arguments


def script(client, calls, declares=True):
    return [reply for bundle in _bundles(calls) for reply in _split(client.call(*_eval(bundle, declares)), bundle)]


def undeclared_script(client, calls):
    return script(client, calls, declares=False)


def has_begun_again(calls, counters):
    """As a script does that gets an undeclared key or the token too late. Then its reads count twice (docs/scripts.md)."""
    return counters["cmdstat_echo calls"] > len(_bundles(calls))


SINGLE = (alone, pipelined)
SCRIPTS = (script, undeclared_script)
WAYS = (*SINGLE, multi, multi_with_script, *SCRIPTS)


def allows(way, example):
    if way in SCRIPTS:
        return "noscript" not in example.traits
    return way in SINGLE or example.name != "watch"
