"""The build folder, from which the suites take their programs and in which they leave their logs."""

import os
import pathlib

TOP = pathlib.Path(__file__).resolve().parents[2]
BUILD = pathlib.Path(os.environ.get("WARREN_BUILD_DIR") or TOP / "build").absolute()
# The stage `packaged` names other programs, and each round of --repeat has its own logs.
BIN = pathlib.Path(os.environ.get("WARREN_TEST_BIN") or BUILD / "bin").absolute()
LOGS = pathlib.Path(os.environ.get("WARREN_TEST_LOGS") or BUILD / "test-logs").absolute()
