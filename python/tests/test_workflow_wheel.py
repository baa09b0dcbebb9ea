"""The first workflows of a user, in an empty folder with the wheel for this platform and without Node.js.

`REWRITE=1` writes the new output into the tutorial.
"""

import os
import re
import shutil
import signal
import socket
import subprocess
from contextlib import suppress
from pathlib import Path

import httpx
import pytest

from programs import PATIENCE, ROOT, free_ports, running
from test_wheel import SMALL, VERSION, install, run

PAGE = ROOT / "docs/python/getting-started.md"
END = "\x01"


def script_of(page):
    """All commands run in one bash. A block that begins with `# name.py` is a file, or a change of it."""
    files = {}
    for language, block in re.findall(r"^```(\w+)\n(.*?)^```$", page, re.DOTALL | re.MULTILINE):
        if language == "console":
            yield from (f"{command}\necho {END}" for command in re.findall(r"^\$ (.*)", block, re.MULTILINE))
        elif language != "sh":
            head, *lines = block.splitlines(keepends=True)
            name = head.removeprefix("# ").strip()
            if language == "diff":
                old, new = ("".join(line[1:] for line in lines if line[0] != sign) for sign in "+-")
                assert files[name].count(old) == 1, old
                block = files[name].replace(old, new)
            files[name] = block
            yield f"cat > {name} <<'END OF FILE'\n{block}END OF FILE"
    yield "kill $!; wait $!"


def with_outputs(page, outputs):
    def fill(block):
        commands = re.findall(r"^\$ .*\n", block[0], re.MULTILINE)
        return "```console\n" + "".join(command + next(outputs) for command in commands) + "```"

    return re.sub(r"```console\n.*?```", fill, page, flags=re.DOTALL)


def masked(page):
    """Without keys, names of workers, times, and the widths of columns."""
    page = re.sub(r"\b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b", "key", page)
    page = re.sub(r"(?<=laptop:)\d+|^Time .*\n|(; )?(then )?[\d.]+ m?s in the queue", "", page, flags=re.MULTILINE)
    page = re.sub(r"\d{4}-\d\d-\d\d[ T]|\d\d:\d\d:\d\d(\.\d+)?Z?", "", page)
    page = re.sub(r"(\b[\d.]+ ?(ms|s|min|h|d)\b ?)+", "time ", page)
    return [line.split() for line in page.splitlines()]


@pytest.fixture(scope="module")
def python(tmp_path_factory):
    [wheel] = set(SMALL.parent.glob("*.whl")) - {SMALL}
    return install(wheel, tmp_path_factory.mktemp("fresh"))


@pytest.fixture(scope="module")
def tools(tmp_path_factory):
    """A folder for the PATH that has no Node.js."""
    folder = tmp_path_factory.mktemp("tools")
    for name in ("bash", "cat", "cp", "grep", "head", "sed", "sleep", "tail"):
        (folder / name).symlink_to(shutil.which(name))
    return folder


@pytest.fixture
def env(python, tools):
    """The variables of a shell that has activated the environment."""
    env = {name: value for name, value in os.environ.items() if not name.startswith(("PYTHON", "PYTEST", "npm_"))}
    return env | {"PATH": f"{python.parent}:{tools}", "OPENAI_AGENTS_DISABLE_TRACING": "1"}


def test_the_wheel_has_the_licences_of_its_parts(python):
    [licenses] = python.parents[1].glob("lib/*/site-packages/slct-*.dist-info/licenses")
    texts = "".join(file.read_text() for file in licenses.rglob("*") if file.is_file())
    for owner in ("Node.js is licensed", "V8", "The LevelDB Authors", "Kris Zyp", "preact", "Apache License"):
        assert owner in texts


def test_the_optional_addon_of_msgpackr_loads(python):
    [folder] = python.parents[1].glob("lib/*/site-packages/slct/_node")
    assert run(folder / "node", "-p", "require('msgpackr').isNativeAccelerationEnabled", cwd=folder) == "true\n"


def test_embed_and_the_module_use_the_node_of_the_wheel(env, python, tmp_path):
    (tmp_path / "program.py").write_text(
        "import slct, subprocess, sys\n"
        "with slct.embed() as node, node.client() as client:\n"
        "    client.start('order', id='17')\n"
        "    subprocess.run([sys.executable, '-m', 'slct', 'run', 'ls', '-o', 'name'], check=True)\n"
    )
    assert run(python, "program.py", cwd=tmp_path, env=env) == "order/17\n"


def test_the_public_names_and_the_code_of_the_concepts(env, tmp_path, cluster, name):
    [concepts] = re.findall(r"```python\n(.*?)```", (ROOT / "docs/concepts.md").read_text(), re.DOTALL)
    (tmp_path / "concepts.py").write_text(concepts)
    for file in ("public_names.py", "scripted_agents.py"):
        shutil.copy(Path(__file__).with_name(file), tmp_path)
    env |= {"SLCT_ENDPOINTS": ",".join(cluster.endpoints), "SLCT_NAMESPACE": name}
    command = "python", "-m", "pytest", "-q", "--tb=short", "public_names.py"
    subprocess.run(command, cwd=tmp_path, env=env, check=True, timeout=5 * PATIENCE)


def test_the_commands_of_the_tutorial_print_what_it_shows(env, tmp_path):
    page, port = PAGE.read_text(), free_ports(1)
    # The registries may be out of reach, so the fixture installs the wheel.
    assert f"pip install ./slct-{VERSION}-py3-none-manylinux_2_28_x86_64.whl pytest\n" in page
    dev = *re.search(r"^\.venv/bin/(slct dev.*)", page, re.MULTILINE)[1].split(), "--port", str(port)
    url = f"http://127.0.0.1:{port}"
    env["SLCT_ENDPOINTS"] = url
    with running(*dev, cwd=tmp_path, env=env, stdout=subprocess.PIPE) as node:
        next(line for line in node.stdout if url in line)
        assert httpx.get(f"{url}/console", follow_redirects=True, trust_env=False).status_code == 200
        pipes = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}
        script = "\n".join(script_of(page))
        with subprocess.Popen(["bash", "-c", script], cwd=tmp_path, env=env, start_new_session=True, **pipes) as shell:
            try:
                printed = shell.communicate(timeout=8 * PATIENCE)[0]
            finally:
                with suppress(ProcessLookupError):
                    os.killpg(shell.pid, signal.SIGKILL)
    # bash reports the killed worker at some later command.
    printed = re.sub(r".*: line \d+: +\d+ Killed.*\n", "", printed).replace(f":{port}", ":8081")
    printed = printed.replace(f" {socket.gethostname()}:", " laptop:")
    seen = with_outputs(page, iter(printed.split(f"{END}\n")))
    if os.environ.get("REWRITE") == "1":
        PAGE.write_text(page := seen)
    assert masked(seen) == masked(page)
