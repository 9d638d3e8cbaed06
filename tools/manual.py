"""The rules of tools/tidy for pages: links lead somewhere, and the manual stays short.

A word is what stands between spaces and has a letter or a digit. Blocks of code, comments and the
targets of links are not written words, and neither are the pages that tools/docs generates.
"""
import os
import re
from collections.abc import Iterator
from pathlib import Path

MANUAL_WORDS_MAX = 36_000
PAGE_WORDS_MAX = 2_000
CELL_WORDS_MAX = 30
RELEASE_WORDS_MAX = 600
GENERATED = {"docs/commands.md", "docs/options.md"}
UNWRITTEN = re.compile(r"^ *```.*?^ *```|<!--.*?-->", re.S | re.M)
LINK = re.compile(r"\]\(([\w./-]*(?:#[\w-]+)?)\)")
MENTION = re.compile(r"(?<![\w.-])docs/[\w-]+\.md(?:#[\w-]+)?")   # in a comment or a message

Finding = tuple[str, int, str]   # path, line, what is wrong


def prose(text: str) -> str:
    """The page without its blocks of code and its comments. Lines keep their numbers."""
    return UNWRITTEN.sub(lambda match: "\n" * match.group().count("\n"), text)


def word_count(text: str) -> int:
    return sum(1 for word in LINK.sub("]", text).replace("|", " ").split() if re.search(r"\w", word))


def anchors(text: str) -> set[str]:
    """The names that GitHub gives to the headings."""
    return {re.sub(r"[^\w -]", "", LINK.sub("]", heading).lower()).replace(" ", "-")
            for heading in re.findall(r"^#+ (.*)", prose(text), re.M)}


def references(path: str, text: str) -> Iterator[tuple[int, str, str]]:
    """Yields (line, file from the root, anchor) for a page's links, or a program's mentions."""
    is_page = path.endswith(".md")
    for number, line in enumerate((prose(text) if is_page else text).split("\n"), 1):
        for target in LINK.findall(re.sub(r"`[^`]*`", "", line)) if is_page else MENTION.findall(line):
            file, _, anchor = target.partition("#")
            if is_page:
                file = os.path.normpath(Path(path).parent / file) if file else path
            yield number, file, anchor


def broken_links(root: Path, texts: dict[str, str]) -> Iterator[Finding]:
    for path, text in texts.items():
        for line, file, anchor in references(path, text):
            if not (root / file).exists():
                yield path, line, f"there is no {file}"
            elif anchor and anchor not in anchors(texts.get(file, "")):
                yield path, line, f"{file} has no heading #{anchor}"


def written_pages(texts: dict[str, str]) -> dict[str, str]:
    return {path: prose(text) for path, text in texts.items()
            if re.fullmatch(r"(docs|tools/k8s)/.*\.md", path) and path not in GENERATED}


def parts(texts: dict[str, str]) -> Iterator[tuple[str, int, str, str, int]]:
    """Yields (path, line, kind, text, the most words it may have) for all that has a limit."""
    pages = written_pages(texts)
    yield "docs/README.md", 1, "a manual", "\n".join(pages.values()), MANUAL_WORDS_MAX
    for path, text in pages.items():
        yield path, 1, "a page", text, PAGE_WORDS_MAX
        for number, line in enumerate(text.split("\n"), 1):
            for cell in re.split(r"(?<!\\)\|", line) if line.lstrip().startswith("|") else []:
                yield path, number, "a cell", cell, CELL_WORDS_MAX
    changes = prose(texts.get("CHANGES.md", ""))
    for release in re.finditer(r"^## .*?(?=^## |\Z)", changes, re.S | re.M):
        number = changes.count("\n", 0, release.start()) + 1
        yield "CHANGES.md", number, "a release", release.group(), RELEASE_WORDS_MAX


def excesses(texts: dict[str, str]) -> Iterator[Finding]:
    for path, line, kind, text, limit in parts(texts):
        if (count := word_count(text)) > limit:
            yield path, line, f"{kind} of {count} words, the limit is {limit}"
