"""Adapts the manual, which is written to be read in the repository, to MkDocs."""

import pathlib
import re
from typing import Any


def on_config(config: dict[str, Any]) -> None:
    """Takes the navigation from the tables of the manual's index."""
    index = (pathlib.Path(config["docs_dir"]) / "README.md").read_text(encoding="utf-8")
    parts = re.split(r"^## (.*)\n", index, flags=re.M)
    sections = [{title: re.findall(r"^\| \[.*?\]\((.*?\.md)\)", table, re.M)}
                for title, table in zip(parts[1::2], parts[2::2])]
    config["nav"] = ["README.md", *sections]


def on_page_markdown(markdown: str, **_: object) -> str:
    """Replaces each link to a file outside the manual with that file's path."""
    return re.sub(r"\[([^\]]+)\]\(\.\./\.\./([^)#]+)[^)]*\)", r"\1 (`\2` in the source tree)", markdown)
