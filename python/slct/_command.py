"""Finds the command `slct` of the npm package."""

import os
import shutil
from collections.abc import Sequence
from pathlib import Path


def find_installed(folders: Sequence[Path]) -> str | None:
    """Looks in `node_modules/.bin` from the current folder and from `folders` upwards, and then on the PATH."""
    above = [folder for first in (Path.cwd(), *folders) for folder in (first, *first.parents)]
    paths = [*(str(folder / "node_modules" / ".bin") for folder in above), os.environ.get("PATH", "")]
    return shutil.which("slct", path=os.pathsep.join(paths))
