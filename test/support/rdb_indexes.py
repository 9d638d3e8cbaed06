"""RediSearch's record of its indexes, made by hand (protocol/rdb/indexes.h). All but `record` give lists of fields."""

from support.rdb_modules import module_value

TEXT, NUMERIC, GEO, TAG, VECTOR, SHAPE = (1 << bit for bit in range(6))
USUAL_FLAGS = 0x53


def text(word):
    return word.encode() + b"\0"


def texts(words):
    return [len(words), *map(text, words)]


def optional(word):
    return [1, text(word)] if word else [0]


def field(name, kind, *rest, options=0, path=None, version=25):
    return [text(name), *optional(path) * (version > 17), kind, options, 2 ** 64 - 1, *rest]


def index(name, *fields, version=25, flags=USUAL_FLAGS, on="HASH", prefixes=("",), rule=(None,) * 4, score=1.0,
          language=0, stop_words=None, synonyms=None, aliases=()):
    """`rule` has the filter, and the fields of language, score and payload."""
    out = [text(name), flags | 0x8 * (stop_words is not None) | 0x100 * bool(synonyms), len(fields), *sum(fields, []),
           text(on), *texts(prefixes), *sum(map(optional, rule), []), score, language, *[0] * (version >= 24)]
    if stop_words is not None:
        out += [len(stop_words), *stop_words]
    if synonyms:
        out += [len(synonyms), *(it for term, groups in synonyms.items() for it in (text(term), *texts(groups)))]
    return [*out, 0, *texts(aliases)]


def record(*indexes, version=25):
    return b"\xf7" + module_value("ft_index0", version, 1, len(indexes), *sum(indexes, []))
