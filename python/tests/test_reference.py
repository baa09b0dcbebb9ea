"""docs/reference/python.md is generated from the docstrings of the package. REWRITE=1 rewrites it."""

import inspect
import os
import subprocess
import sys

import slct
from programs import ROOT

PAGE = ROOT / "docs/reference/python.md"


def test_the_page_is_up_to_date():
    done = subprocess.run([sys.executable, ROOT / "tools/reference/python_page.py"], capture_output=True)
    assert done.returncode == 0, done.stderr.decode()
    if os.environ.get("REWRITE") == "1":
        PAGE.write_bytes(done.stdout)
    assert PAGE.read_text(encoding="utf-8") == done.stdout.decode()


def test_the_page_has_all_names_and_the_methods_of_clients_handles_and_workers():
    lines = PAGE.read_text(encoding="utf-8").splitlines()
    assert [name for name in slct.__all__ if f"### slct.{name}" not in lines] == []
    for owner in (slct.Client, slct.AsyncClient, slct.Run, slct.AsyncRun, slct.Child, slct.Worker):
        methods = [name for name, _ in inspect.getmembers(owner, inspect.isfunction) if not name.startswith("_")]
        # The page lists a method of an asynchronous class only if the blocking class lacks it.
        titles = {owner.__name__, owner.__name__.removeprefix("Async")}
        assert [name for name in methods if not any(f"#### {title}.{name}" in lines for title in titles)] == []
