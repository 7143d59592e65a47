"""Copies the running interpreter, and the modules that a script imports at its start, into a folder.

  python3 -I -S copy_python.py SCRIPT FOLDER

The output names the original files that hold machine code, whose libraries the caller must add.
"""

import codecs
import os
import pathlib
import py_compile
import runpy
import shutil
import sys

# Python loads a codec at its first use.
CODECS = ("ascii", "latin-1", "idna", "punycode", "unicode-escape", "utf-8-sig", "utf-16", "utf-16-le",
          "utf-16-be", "utf-32", "utf-32-le", "utf-32-be")


def main(script: str, folder: pathlib.Path) -> None:
    runpy.run_path(script)
    for codec in CODECS:
        codecs.lookup(codec)
    (folder / "bin").mkdir(parents=True)
    shutil.copy(sys.executable, folder / "bin" / "python3")
    print(os.path.realpath(sys.executable))
    files = {getattr(module, "__file__", "") for name, module in sys.modules.items() if name != "__main__"}
    for file in sorted(filter(None, files)):
        relative = pathlib.Path(file).relative_to(sys.prefix)
        target = folder / relative
        target.parent.mkdir(parents=True, exist_ok=True)
        if target.suffix == ".py":
            py_compile.compile(file, f"{target}c", str(relative), doraise=True)
        else:
            shutil.copy(file, target)
            print(file)


if __name__ == "__main__":
    main(sys.argv[1], pathlib.Path(sys.argv[2]))
