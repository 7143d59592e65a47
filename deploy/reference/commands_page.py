"""Makes the manual's page of commands from the help that the tools print from their command table."""

import html
import pathlib
import re
import subprocess
import textwrap

TOOLS = ("rabbitmqctl", "rabbitmq-diagnostics", "rabbitmq-queues", "rabbitmq-streams", "rabbitmq-upgrade",
         "rabbitmq-plugins")
OTHER_PROGRAMS = {
    "rabbitmq-server": "Runs a node. [Configuration](configuration.md) lists the settings.",
    "warren perf": "Puts load on a broker and measures it. [Benchmarks](benchmarks.md) has results.",
    "warren store": "Reads the messages in the data folder of a stopped node.",
}
GENERAL_OPTIONS = re.compile(r" \[--(node <node>\] \[--longnames\] \[--quiet|timeout <timeout>)\]")
INTRODUCTION = """# Commands

<!-- Written by deploy/reference/generate from the tables in node/ctl/commands. -->

This page lists the commands of all tools. A tool prints the same facts with `help` and a command's name.
Square brackets mark what may be left out, and three dots mark what may be repeated."""


def printed_help(programs: pathlib.Path, program: str, *arguments: str) -> str:
    done = subprocess.run([str(programs / program), *arguments], env={"LANG": "C"}, text=True, timeout=60,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    if not done.stdout.strip().lower().startswith("usage"):
        raise ValueError(f"{program} {' '.join(arguments)} printed no help: {done.stdout}")
    return done.stdout.strip()


def block(text: str) -> str:
    return f"```text\n{text}\n```"


def code_list(names: list[str]) -> str:
    return ", ".join(f"`{name}`" for name in names)


def synopsis(usage: str) -> str:
    """Wraps a usage line between its options."""
    joined = re.sub(r"\[.*?\]", lambda option: option[0].replace(" ", "\0"), GENERAL_OPTIONS.sub("", usage))
    return textwrap.fill(joined, 96, subsequent_indent="    ", break_on_hyphens=False).replace("\0", " ")


def command_section(name: str, tools: list[str], help_text: str) -> list[str]:
    _, usage, summary, details = help_text.partition("General Options")[0].split("\n\n", 3)
    parts = [f"### {name}", html.escape(summary, quote=False), block(synopsis(usage))]
    facts = []
    if options := re.findall(r"^-.*", details, re.M):
        facts.append(f"- Options: {code_list(options)}")
    if columns := re.search(r"must be one of (.*)\n\tby default: (.*)", details):
        facts.append(f"- Columns: {code_list(columns[1].split(', '))}")
        if columns[2]:
            facts.append(f"- Default columns: {code_list(columns[2].split())}")
    if tools[1:]:
        facts.append(f"- Also in: {code_list(tools[1:])}")
    return parts + (["\n".join(facts)] if facts else [])


def commands_page(programs: pathlib.Path) -> str:
    # Two tools may have different commands of the same name, so the summary is part of the key.
    groups: dict[str, dict[tuple[str, str], list[str]]] = {}
    for tool in TOOLS:
        for title, lines in re.findall(r"^(.*):\n\n((?:   .*\n)+)", printed_help(programs, tool, "help"),
                                       re.M):
            for name, summary in re.findall(r"   (\S+) +(.*)", lines):
                groups.setdefault(title, {}).setdefault((name, summary), []).append(tool)
    general = printed_help(programs, TOOLS[0], "help", "status").partition("General Options\n\n")[2]
    sentence, options = general.split("\n\n", 1)
    parts = [INTRODUCTION, "## General options", sentence, block(options)]
    for title, commands in groups.items():
        parts.append(f"## {title}")
        for (name, _), tools in sorted(commands.items()):
            parts += command_section(name, tools, printed_help(programs, tools[0], "help", name))
    parts.append("## Other programs")
    for program, summary in OTHER_PROGRAMS.items():
        parts += [f"### {program}", summary, block(printed_help(programs, *program.split(), "--help"))]
    return "\n\n".join(parts) + "\n"
