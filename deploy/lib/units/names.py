"""Finds the sources that cannot share a translation unit, because their private names would meet.

clang-format does not indent inside a namespace, so each declaration at that level begins in the first column.
"""

import collections
import dataclasses
import re
from collections.abc import Iterable, Iterator, Mapping

NOISE = re.compile(r'//.*|/\*(?s:.*?)\*/|R"(\w*)\((?s:.*?)\)\1"|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])\'|'
                   r'\[\[[\w:]+\]\] ?')
NAMESPACE = re.compile(r"(?:inline )?namespace ([\w:]*) ?\{$")
TYPE = re.compile(r"(?:class|struct|union|enum class|enum|concept) (\w+)(?: final)? ?(?:[{=]|: |$)")
ENUMERATORS = re.compile(r"enum (?!class)[^{]*\{([^}]*)")
ALIAS = re.compile(r"(?:using|namespace) (\w+) =\s+([^;]*)|using ((?:\w*::)+(\w+));")
FUNCTION_OR_VARIABLE = re.compile(r"[^(={]*?[\w>&*]\s+[*&]*(\w+)(?:\(| =|\{|\[|;)")
TEMPLATE_HEAD = re.compile(r"template <.*?>\s(?=\S)|template <.*>\n")
FURTHER_VARIABLE = re.compile(r",\s+(k[A-Z]\w*)(?: =|\{)")
TEST = re.compile(r"(?:TYPED_)?TEST(?:_[FP])?\((\w+),\s+(\w+)\)")
# This header of the kernel defines the same types as the C library's, which many sources include.
EXCLUSIVE_HEADER = "<linux/tcp.h>"
UNQUALIFIED_WORD = re.compile(r"(?<![\w.])(?<!->)(?<!::)[A-Za-z_]\w*")


@dataclasses.dataclass(frozen=True)
class Name:
    """A declaration at the level of a namespace. Aliases with the same `target` may be repeated."""

    namespace: str
    word: str
    is_private: bool
    target: str = ""


def statements(code: str) -> Iterator[str]:
    """Each line that begins in the first column, with the indented lines that continue it."""
    return (found[0] for found in re.finditer(r"^[A-Za-z}].*(?:\n(?: .*|(?<=>\n)\w.*))*", code, re.M))


def words_declared_by(statement: str) -> Iterator[tuple[str, str, bool]]:
    """Yields each word, the target if it is an alias, and whether it is a function with linkage."""
    statement = TEMPLATE_HEAD.sub("", statement, count=1) if statement.startswith("template") else statement
    if test := TEST.match(statement):
        yield f"{test[1]}_{test[2]}_Test", "", False
    elif alias := ALIAS.match(statement):
        yield alias[1] or alias[4], alias[2] or alias[3], False
    elif statement.startswith(("class ", "struct ", "union ", "enum ", "concept ")):
        if named := TYPE.match(statement.partition("\n")[0]):
            yield named[1], "", False
        for listed in ENUMERATORS.findall(statement):
            yield from ((word, "", False) for word in re.findall(r"(?:^|,)\s*(\w+)", listed))
    elif not statement.startswith(("using ", "}", "extern ")):
        if named := FUNCTION_OR_VARIABLE.match(statement):
            is_function = named[0].endswith("(")
            yield named[1], "", is_function and not statement.startswith(("static ", "inline ", "constexpr "))
            if not is_function:
                yield from ((word, "", False) for word in FURTHER_VARIABLE.findall(statement))


class File:
    """The names that a source or header declares, and the words that it uses without a qualifier."""

    def __init__(self, text: str) -> None:
        self.code = NOISE.sub(lambda found: "}}" if found[0].startswith("// namespace") else "", text)
        self.names: list[Name] = []
        self.namespaces = {""}
        scopes: list[str] = []
        for statement in statements(self.code):
            if opened := NAMESPACE.match(statement.partition("\n")[0].rstrip()):
                scopes.append(opened[1])
                self.namespaces.add("::".join(filter(None, scopes)))
            elif statement.startswith("}  }}"):
                scopes = scopes[:-1]
            else:
                namespace = "::".join(filter(None, scopes))
                self.names += [Name(namespace, word, "" in scopes or not has_linkage, target)
                               for word, target, has_linkage in words_declared_by(statement)]

    def mentions(self, name: Name) -> bool:
        return (any(encloses(name.namespace, namespace) for namespace in self.namespaces)
                and name.word in self.code and name.word in UNQUALIFIED_WORD.findall(self.code))


def encloses(outer: str, inner: str) -> bool:
    return not outer or f"{inner}::".startswith(f"{outer}::")


def clashes(sources: Mapping[str, File], in_headers: Iterable[Name]) -> dict[str, dict[str, str]]:
    """For each source, the sources that it must not meet, each with a word that they disagree about.

    Two sources clash if both declare a name in one namespace. They also clash if a private name of one could
    hide a header's name from the other.
    """
    found: dict[str, dict[str, str]] = {path: {} for path in sources}
    owners = collections.defaultdict(list)
    for path, source in sources.items():
        if f"#include {EXCLUSIVE_HEADER}" in source.code:
            for other in sources.keys() - {path}:
                found[path][other] = found[other][path] = EXCLUSIVE_HEADER
        for name in source.names:
            owners[name.namespace, name.word].append((path, name))
    headers = collections.defaultdict(list)
    words = {word for _, word in owners}
    for name in in_headers:
        if name.word in words:
            headers[name.word].append(name)
    for (namespace, word), declared in owners.items():
        hidden = [other for other in headers.get(word, []) if encloses(other.namespace, namespace)]
        for path, name in declared:
            if not name.is_private:
                continue
            others = [other for other, theirs in declared if not name.target or name.target != theirs.target]
            if any(not refers_to(name, other) for other in hidden):
                others += [other for other, source in sources.items() if source.mentions(name)]
            for other in set(others) - {path}:
                found[path][other] = found[other][path] = word
    return found


def refers_to(alias: Name, other: Name) -> bool:
    qualified = f"{other.namespace}::{other.word}"
    return bool(alias.target) and (alias.target == other.target or qualified.endswith(alias.target))
