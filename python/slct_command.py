"""Finds and runs the command `slct`: that of the wheel for this platform, or else that of the npm package.

It is outside of the package `slct`, whose import would double the time that each command takes.
"""

import os
import shutil
import signal
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import NoReturn

HELP = (
    "Install the wheel of slct for your platform, which contains the node. Or install Node.js 26 or newer, and the "
    "npm package slct of the same release, in your project or with --global: `npm install ./slct-VERSION.tgz`"
)
UNAVAILABLE = 69

_BUNDLE = Path(__file__).absolute().with_name("slct") / "_node"


def find_command(folders: Sequence[Path] = ()) -> list[str] | None:
    """Without a node in the wheel, it looks in `node_modules/.bin` from here and `folders` upwards, and on the PATH."""
    if (runtime := _BUNDLE / ("node.exe" if sys.platform == "win32" else "node")).exists():
        return [str(runtime), str(_BUNDLE / "dist" / "src" / "main.js")]
    above = [folder for first in (Path.cwd(), *folders) for folder in (first, *first.parents)]
    paths = [*(str(folder / "node_modules" / ".bin") for folder in above), os.environ.get("PATH", "")]
    found = shutil.which("slct", path=os.pathsep.join(paths))
    return None if found is None else [found]


def main(arguments: Sequence[str] | None = None) -> NoReturn:
    """Replaces this process with the command, which so gets all signals."""
    if (command := find_command()) is None:
        _fail(f"The command `slct` was not found. {HELP}")
    command += sys.argv[1:] if arguments is None else arguments
    # `slct run check` then loads a module in this environment, even if it is not activated.
    env = {**os.environ, "PYTHON_FOR_SLCT": sys.executable}
    try:
        if sys.platform == "win32":
            # Windows cannot replace a process. The child gets each Ctrl-C too.
            signal.signal(signal.SIGINT, lambda *_: None)
            sys.exit(subprocess.call(command, env=env))
        os.execve(command[0], command, env)
    except OSError as error:
        _fail(f"{command[0]} cannot be run: {error.strerror}. {HELP}")


def _fail(message: str) -> NoReturn:
    print(message, file=sys.stderr)
    sys.exit(UNAVAILABLE)
