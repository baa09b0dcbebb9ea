"""A wheel in a fresh environment outside the repository runs the example, and the code of docs/sdk/activities.md."""

import json
import re
import shutil
import subprocess
import sys
import venv
from contextlib import ExitStack
from pathlib import Path

import httpx
import pytest

from programs import PATIENCE, ROOT, running

EXAMPLE = ROOT / "examples/invoices"
BLOCKS = re.findall(r"```(\w+)\n(.*?)```", (ROOT / "docs/sdk/activities.md").read_text(), re.DOTALL)


def run(*command, **options):
    done = subprocess.run(command, capture_output=True, text=True, timeout=2 * PATIENCE, **options)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@pytest.fixture(scope="module")
def python(tmp_path_factory):
    """The interpreter of an environment with the wheel. It borrows the httpx of the tests."""
    folder, pip = tmp_path_factory.mktemp("fresh"), (sys.executable, "-m", "pip", "--disable-pip-version-check")
    source = shutil.copytree(ROOT / "python", folder / "source")
    run(*pip, "wheel", "--no-index", "--no-deps", "--no-build-isolation", "--wheel-dir", folder, source)
    venv.create(folder / "env", symlinks=True)
    site = next(folder.glob("env/lib/python*/site-packages"))
    (site / "httpx.pth").write_text(str(Path(httpx.__file__).parents[1]))
    python = folder / "env/bin/python"
    run(
        *pip, "--python", python, "install", "--no-index", "--ignore-installed", "--no-deps", *folder.glob("slct-*.whl")
    )
    assert (site / "slct/py.typed").exists()
    return python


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


def test_the_wheel_has_the_version_of_slct(python):
    version = json.loads((ROOT / "package.json").read_text())["version"]
    assert run(python, "-I", "-c", "import importlib.metadata as m; print(m.version('slct'))").strip() == version


def test_the_example_responds_as_the_page_says(example):
    [session] = [text for language, text in BLOCKS if language == "console"]
    for command, output in re.findall(r"^\$ (.*)\n(.*\n)", session, re.MULTILINE):
        assert run("sh", "-c", command.replace("localhost:8000", f"--noproxy '*' {example}")) == output


def test_the_code_of_the_page_is_in_the_example_or_runs(example, python):
    sources = "".join(file.read_text() for file in [*EXAMPLE.glob("*.*"), ROOT / "examples/guide.ts"])
    own = [(language, text) for language, text in BLOCKS if language in ("ts", "python") and text not in sources]
    assert {language for language, _ in own} == {"python"}
    run(python, "-I", "-c", "\n".join(text for _, text in own))
