"""Expands the local shorthands of C++ source, so that patterns can find each name where it is registered."""

import re
from collections.abc import Iterator

STRING = r'"(?:\\.|[^"\\\n])*"'
LAMBDA = re.compile(r"const auto (\w+) = \[[^\]]*\]\(")
LOOP = re.compile(rf"for \([^():]*(?:::[^():]*)?\b(\w+) : \{{((?:\s*{STRING},?)+)\}}\)\s*")


def items_at(text: str, opening: int) -> tuple[list[str], int]:
    """Returns the comma-separated items within the bracket at `opening`, and the position after its end."""
    items, depth, begin = [], 0, opening + 1
    for mark in re.compile(rf"{STRING}|[\[{{(,)}}\]]").finditer(text, opening):
        depth += (mark[0] in "[{(") - (mark[0] in ")}]")
        if depth == 0 or (depth == 1 and mark[0] == ","):
            items.append(text[begin:mark.start()].strip())
            begin = mark.end()
        if depth == 0:
            return items, mark.end()
    raise ValueError(f"a bracket is not closed: {text[opening:opening + 60]!r}")


def literal_text(expression: str) -> str:
    return "".join(piece[1:-1] for piece in re.findall(STRING, expression))


def substituted(text: str, values: dict[str, str]) -> str:
    return re.sub(rf"{STRING}|(?<![\w.:>])\w+", lambda word: values.get(word[0], word[0]), text)


def without_lambdas(text: str) -> str:
    """Replaces each call of a named lambda with the lambda's body."""
    while found := LAMBDA.search(text):
        parameters, end = items_at(text, found.end() - 1)
        names = [re.split(r"\W", re.sub(r"\)\(.*", "", parameter))[-1] for parameter in parameters]
        begin = text.index("{", end)
        end = items_at(text, begin)[1]
        body, rest, text = text[begin:end], text[end:], text[:found.start()]
        while call := re.search(rf"(?<![\w.:>]){found[1]}\(", rest):
            arguments, end = items_at(rest, call.end() - 1)
            text += rest[:call.start()] + substituted(body, dict(zip(names, arguments)))
            rest = rest[end:]
        text += rest
    return text


def without_loops(text: str) -> str:
    """Unrolls each loop over a list of string literals."""
    while found := LOOP.search(text):
        begin = found.end()
        end = items_at(text, begin)[1] if text[begin] == "{" else text.index(";", begin) + 1
        rounds = (substituted(text[begin:end], {found[1]: value}) for value in re.findall(STRING, found[2]))
        text = text[:found.start()] + "".join(rounds) + text[end:]
    return text


def functions(source: str, containing: str) -> Iterator[str]:
    """Yields the expanded text of each top-level function that contains the given text."""
    source = re.sub(rf"({STRING})|//.*", lambda found: found[1] or "", source)
    for text in re.split(r"^\}", source, flags=re.M):
        if containing in text:
            yield without_lambdas(without_loops(text))
