"""`python -m slct check FILE` replays the stored runs with the workflows of a module, before a deployment.

All other arguments go to the command `slct`, as in `python -m slct dev`.
"""

import argparse
import importlib
import importlib.util
import json
import sys
import traceback
from collections.abc import Sequence
from contextlib import redirect_stdout
from pathlib import Path
from types import ModuleType
from typing import NoReturn

import slct_command

from . import CheckReport, Client, SlctError, check

# As with the command `slct`, 1 is a verdict, and a code from 64 on means that the check could not be made.
USAGE = 64
BAD_MODULE = 65


class _Parser(argparse.ArgumentParser):
    def error(self, message: str) -> NoReturn:
        self.exit(USAGE, f"{self.format_usage()}{message}\n")


def main(arguments: Sequence[str] | None = None) -> int:
    arguments = sys.argv[1:] if arguments is None else arguments
    if list(arguments[:1]) != ["check"]:
        slct_command.main(arguments or ["--help"])
    options = _parser().parse_args(arguments)
    try:
        with redirect_stdout(sys.stderr):
            module = _load(options.file)
    except Exception:
        traceback.print_exc()
        return BAD_MODULE
    if not isinstance(workflows := getattr(module, "workflows", None), list | tuple):
        print(f"{options.file} has no list `workflows`", file=sys.stderr)
        return BAD_MODULE
    try:
        # What the workflows print must not get into the report.
        client = Client(options.endpoints, namespace=options.namespace, codec=getattr(module, "codec", None))
        with redirect_stdout(sys.stderr), client:
            filters = {"types": options.type, "ignore": options.ignore, "samples": options.samples}
            report = check(client, workflows=workflows, batches=getattr(module, "batches", ()), **filters)
    except (SlctError, TypeError, RuntimeError) as error:
        print(error, file=sys.stderr)
        return slct_command.UNAVAILABLE if isinstance(error, SlctError) else BAD_MODULE
    print(json.dumps(report.raw) if options.json else _text(report))
    return 0 if report.ok else 1


def _parser() -> argparse.ArgumentParser:
    parser = _Parser(prog="python -m slct")
    command = parser.add_subparsers(dest="command", required=True).add_parser(
        "check", help="replay the stored runs with new code", description="Exits with 1 if a run would break."
    )
    command.add_argument(
        "file", metavar="FILE", help="a file or a module with the list `workflows`, and perhaps `codec`"
    )
    command.add_argument("--type", action="append", default=[], metavar="NAME", help="check only this workflow")
    command.add_argument("--ignore", action="append", default=[], metavar="NAME", help="leave this workflow out")
    command.add_argument("--samples", type=int, metavar="N", help="replay so many completed runs (default: 100)")
    command.add_argument("--json", action="store_true", help="print the report as JSON")
    command.add_argument("--endpoints", metavar="URLS", help="default: SLCT_ENDPOINTS")
    command.add_argument("--namespace", metavar="NAME", help="default: SLCT_NAMESPACE")
    return parser


def _load(name: str) -> ModuleType:
    """A file in a package is imported with that package, so that its relative imports work."""
    if not name.endswith(".py"):
        return importlib.import_module(name)
    path = Path(name).resolve(strict=True)
    root, parts = path.parent, [path.stem]
    while (root / "__init__.py").exists():
        root, parts = root.parent, [root.name, *parts]
    sys.path.insert(0, str(root))
    if len(parts) > 1:
        return importlib.import_module(".".join(parts).removesuffix(".__init__"))
    spec = importlib.util.spec_from_file_location(path.stem, path)
    assert spec is not None and spec.loader is not None
    module = importlib.util.module_from_spec(spec)
    sys.modules.setdefault(path.stem, module)
    spec.loader.exec_module(module)
    return module


def _text(report: CheckReport) -> str:
    checked = report.checked
    others = f", and skipped {checked.skipped}" if checked.skipped else ""
    verdict = "The code fits the open runs." if report.ok else "Do not deploy this code."
    total = f"Checked {checked.open} open, {checked.completed} completed and {checked.failed} failed runs{others}."
    return "\n".join([*(f"{one.verdict.upper():7} {one.message}" for one in report.findings), f"{total} {verdict}"])


if __name__ == "__main__":
    sys.exit(main())
