"""Finds citations that a reader cannot follow: row ids, and documents that are not in the repository."""

import pathlib
import re

from sources import TOP, all_files

STANDARDS = r"(?!(?:AES|BSD|CRC|FNV|GPL|ISO|MPL|SHA|TLS|UTF)[-_\d])"
AREA = rf"{STANDARDS}(?:[A-Z]{{3}}|A10|K8S|R4|RQ|WS)"
ID_IN_TEXT = re.compile(rf"\b{AREA}-\d\d?\b")
ID_IN_TEST_NAME = re.compile(rf"(?:def test_|TEST\w*\(\w+,\s*)(?:(?:\w+_)?{AREA}_?|(?:and_)?[CD]|and_)\d\d?_")
ROW_AS_LABEL = re.compile(r"\b[Rr]ows? \d\d?(?:(?: to| and|,) \d\d?)*:")
DOCUMENT = re.compile(r"(?<![\w-])\w[\w-]*\.md\b")
PUBLIC_DOCUMENTS = {"PROTOCOL-HTTP2.md"}  # gRPC's specification
# This file has examples, the second is a list of paths, and npm writes the third.
EXEMPT = ("tests/lint/citations.py", "tests/lint/exempt.txt", "package-lock.json")


def find(text, documents):
    found = [*ID_IN_TEXT.finditer(text), *ID_IN_TEST_NAME.finditer(text), *ROW_AS_LABEL.finditer(text)]
    if ".md" in text:
        found += [name for name in DOCUMENT.finditer(text) if name[0] not in documents]
    return [(text.count("\n", 0, match.start()) + 1, match[0]) for match in found]


def check(names):
    """One line for each such citation in these files."""
    documents = {pathlib.Path(path).name for path in all_files()} | PUBLIC_DOCUMENTS
    texts = ((name, (TOP / name).read_text(errors="replace")) for name in names if not name.endswith(EXEMPT))
    return [f"{name}:{line}: {cited}" for name, text in texts if "\0" not in text
            for line, cited in find(text, documents)]


def judges_examples_right():
    wrong = ("// (FED-7)", "def test_A10_14_links", "def test_a_cut_and_SBY_8_more", "TEST(Lag, CLU24_a)",
             "TEST_F(Places,\n       D4_ANode)", "see features.md", "def test_and_5_more", '"row 5: a queue"',
             "// Rows 10 to 12 and 15: links")
    right = ("UTF-8 and CRC-32", "TEST(Text, UTF8_is_checked)", "old.test_CLU_16_cut(bed)", "docs/backup.md")
    return all(bool(find(text, {"backup.md"})) == (text in wrong) for text in wrong + right)
