"""A wheel in a fresh environment outside the repository runs the example, and the code of docs/sdk/activities.md."""

import email
import json
import re
import shutil
import subprocess
import sys
import venv
import zipfile
from contextlib import ExitStack
from pathlib import Path

import httpx
import pytest
from packaging.requirements import Requirement

from programs import PATIENCE, ROOT, running

EXAMPLE = ROOT / "examples/invoices"
VERSION = json.loads((ROOT / "package.json").read_text())["version"]
# `npm run packages` writes the wheels.
SMALL = ROOT / f"dist/packages/slct-{VERSION}-py3-none-any.whl"
PIP = sys.executable, "-m", "pip", "--disable-pip-version-check"
BLOCKS = re.findall(r"```(\w+)\n(.*?)```", (ROOT / "docs/sdk/activities.md").read_text(), re.DOTALL)


def run(*command, **options):
    done = subprocess.run(command, capture_output=True, text=True, timeout=2 * PATIENCE, **options)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def install(wheel, folder):
    """Gives the interpreter of a new environment with the wheel. It borrows the httpx of the tests."""
    venv.create(folder, symlinks=True)
    site = next(folder.glob("lib/python*/site-packages"))
    (site / "httpx.pth").write_text(str(Path(httpx.__file__).parents[1]))
    python = folder / "bin/python"
    run(*PIP, "--python", python, "install", "--no-index", "--ignore-installed", "--no-deps", wheel)
    assert (site / "slct/py.typed").exists()
    return python


@pytest.fixture(scope="module")
def python(tmp_path_factory):
    return install(SMALL, tmp_path_factory.mktemp("fresh"))


@pytest.fixture(scope="module")
def example(cluster, python, tmp_path_factory):
    """Runs the three programs. Gives the address of the web server."""
    folder = shutil.copytree(EXAMPLE, tmp_path_factory.mktemp("example") / "invoices")
    with ExitStack() as stack:
        stack.enter_context(pytest.MonkeyPatch.context()).setenv("SLCT_ENDPOINTS", ",".join(cluster.endpoints))
        stack.enter_context(running("node", ROOT / "dist/examples/invoices/workflow.js", *cluster.endpoints))
        stack.enter_context(running(python, "-E", "worker.py", cwd=folder))
        web = stack.enter_context(running(python, "-E", "web.py", "0", cwd=folder, stdout=subprocess.PIPE))
        yield web.stdout.readline().split()[-1]


def contents_of(file):
    with zipfile.ZipFile(file) as wheel:
        fields = email.message_from_bytes(wheel.read(f"slct-{VERSION}.dist-info/METADATA"))
        return (
            {name for name in wheel.namelist() if ".dist-info/" not in name},
            wheel.read(f"slct-{VERSION}.dist-info/entry_points.txt").split(),
            [
                fields.get_all(name)
                for name in ("Version", "Summary", "Classifier", "Requires-Python", "Provides-Extra")
            ],
            set(map(Requirement, fields.get_all("Requires-Dist"))),
        )


def test_the_small_wheel_has_what_setuptools_makes(tmp_path):
    source = shutil.copytree(ROOT / "python", tmp_path / "source", ignore=shutil.ignore_patterns("build"))
    run(*PIP, "wheel", "--no-index", "--no-deps", "--no-build-isolation", "--wheel-dir", tmp_path, source)
    assert contents_of(SMALL) == contents_of(tmp_path / SMALL.name)


def test_the_small_wheel_runs_the_command_of_the_npm_package(python, tmp_path):
    missing = subprocess.run([python, "-I", "-m", "slct", "dev"], cwd=tmp_path, env={"PATH": ""}, capture_output=True)
    assert (missing.returncode, b"Install the wheel of slct for your platform" in missing.stderr) == (69, True)
    (tmp_path / "node_modules/.bin").mkdir(parents=True)
    (tmp_path / "node_modules/.bin/slct").symlink_to(ROOT / "dist/src/main.js")
    assert "--nodes" in run(python, "-I", "-m", "slct", "dev", "--help", cwd=tmp_path)


def test_the_example_responds_as_the_page_says(example):
    [session] = [text for language, text in BLOCKS if language == "console"]
    for command, output in re.findall(r"^\$ (.*)\n(.*\n)", session, re.MULTILINE):
        assert run("sh", "-c", command.replace("localhost:8000", f"--noproxy '*' {example}")) == output


def test_the_code_of_the_page_is_in_the_example_or_runs(example, python):
    sources = "".join(file.read_text() for file in [*EXAMPLE.glob("*.*"), ROOT / "examples/guide.ts"])
    own = [(language, text) for language, text in BLOCKS if language in ("ts", "python") and text not in sources]
    assert {language for language, _ in own} == {"python"}
    run(python, "-I", "-c", "\n".join(text for _, text in own))
