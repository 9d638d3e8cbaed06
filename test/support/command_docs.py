"""Well-formed requests for every command, made of what COMMAND DOCS says of its arguments."""

from support.resp import plain


def read(client):
    """The arguments of each command that runs, by its name: "get", "config|get". The client speaks RESP3."""
    commands = {}
    for name, docs in plain(client.call("COMMAND", "DOCS")).items():
        for each, told in (docs.get(b"subcommands") or {name: docs}).items():
            commands[each.decode()] = told.get(b"arguments", [])
    return dict(sorted(commands.items()))


def _words(arguments, chance, names):
    words, counted = [], None
    for argument in arguments:
        kind, flags = argument[b"type"], argument.get(b"flags", [])
        if argument[b"name"] == b"numkeys":
            counted = chance.randint(1, 3)
            words.append(str(counted))
            continue
        if counted:
            words += chance.choices(names, k=counted)
            counted = None
            continue
        if b"optional" in flags and chance.random() < 0.5:
            continue
        if b"token" in argument:
            words.append(argument[b"token"].decode())
        if kind == b"oneof":
            words += _words([chance.choice(argument[b"arguments"])], chance, names)
        elif kind == b"block":
            words += _words(argument[b"arguments"], chance, names)
        elif kind in (b"key", b"string", b"pattern"):
            is_list = b"multiple" in flags and argument is arguments[-1] and len(arguments) == 1
            words += chance.choices(names, k=chance.randint(1, 3) if is_list else 1)
        elif kind != b"pure-token":
            words.append(chance.choice("12"))
    return words


def request(name, arguments, chance, names):
    """Keys, channels and other texts are drawn from `names`."""
    if name.startswith("command|getkeys"):      # their docs name no arguments
        return [*name.split("|"), "get", names[0]]
    return [*name.split("|"), *_words(arguments, chance, names)]
