"""Each release of LLVM formats and judges code differently, so only the one of CI can give a verdict."""

import re
import subprocess

RELEASE = 14


def why_not(tool):
    """The reason why the installed clang-format or clang-tidy cannot judge the code, or None."""
    said = subprocess.run([tool, "--version"], capture_output=True, text=True, check=True).stdout
    found = int(re.search(r"version (\d+)", said)[1])
    return None if found == RELEASE else f"the code follows {tool} {RELEASE}, and this system has {found}"
