"""The pytest plugin in another project, the examples of docs/sdk/testing.md, and `slct dev --test` itself."""

import json
import os
import re
import subprocess
import sys

import httpx
import pytest

from programs import PATIENCE, ROOT, manual_blocks
from slct._testing.server import VARIABLE, find_command
from slct.testing import Server, ServerError

MAIN = ROOT / "dist/src/main.js"


def run_pytest(folder, *, first="pass", **variables):
    """The plugin is found by the entry point of pyproject.toml, as in an installed package."""
    [entry] = re.findall(r"entry-points.pytest11]\n(.*)", (ROOT / "python/pyproject.toml").read_text())
    (info := folder / "site/slct-0.dist-info").mkdir(parents=True)
    (info / "METADATA").write_text("Name: slct\nVersion: 0\n")
    (info / "RECORD").write_text("slct/__init__.py,,\n")
    (info.parent / "slct").symlink_to(ROOT / "python/slct")
    (info / "entry_points.txt").write_text("[pytest11]\n" + entry.replace('"', ""))
    env = {**os.environ, "PYTHONPATH": f"{ROOT / 'python'}{os.pathsep}{info.parent}", VARIABLE: "", **variables}
    command = sys.executable, "-c", f"{first}; import pytest; pytest.main(['-q', '-W', 'error'])"
    return subprocess.run(command, cwd=folder, env=env, capture_output=True, text=True, timeout=2 * PATIENCE).stdout


def test_the_examples_of_the_page_pass(tmp_path):
    (tmp_path / "node_modules/.bin").mkdir(parents=True)
    (tmp_path / "node_modules/.bin/slct").symlink_to(MAIN)
    (project := tmp_path / "project").mkdir()
    (project / "shop.py").write_text(manual_blocks("sdk/guide.md")[0])
    (project / "test_shop.py").write_text("\n\n".join(manual_blocks("sdk/testing.md")))
    output = run_pytest(
        project, first="import slct", SLCT_NAMESPACE="production", SLCT_HOSTS="not a host", SLCT_TOKEN="secret"
    )
    assert re.search(r"^5 passed", output, re.MULTILINE), output


def test_other_tests_load_nothing_and_a_missing_command_is_explained(tmp_path):
    (tmp_path / "test_it.py").write_text(
        "import sys\n"
        "def test_other(): assert 'pytest_slct' in sys.modules and 'slct' not in sys.modules\n"
        "def test_own(slct_cluster): pass\n"
    )
    output = run_pytest(tmp_path, PATH="")
    assert "1 passed, 1 error" in output
    assert "Install the wheel of slct for your platform" in output


def test_the_variable_names_the_command(monkeypatch):
    monkeypatch.setenv(VARIABLE, "node 'my slct.js'")
    assert find_command([]) == ["node", "my slct.js"]
    with pytest.raises(ServerError, match=r"(?s)has not started.*no such flag"):
        Server([sys.executable, "-c", "raise SystemExit('no such flag')"])


def test_the_server_ends_with_its_input():
    pipe = subprocess.PIPE
    with subprocess.Popen(["node", MAIN, "dev", "--test", "--port", "0"], stdin=pipe, stdout=pipe) as server:
        url = json.loads(server.stdout.readline().removeprefix(b"READY "))["URL"]
        assert httpx.get(f"{url}/run", trust_env=False).json()["Runs"] == []
        server.stdin.close()
        assert server.wait(PATIENCE) == 0


def test_wrong_requests_are_refused(slct_cluster):
    with httpx.Client(base_url=slct_cluster.url, trust_env=False) as http:
        assert http.post("/test/advance", json={"For": -1}).status_code == 400
        assert http.post("/test/advance", content="{", headers={"content-type": "application/json"}).status_code == 400
        assert http.post("/test/explore", json={"Worker": "nobody"}).status_code == 404
        assert http.post("/test/explore/next", json={}).status_code == 404
        assert http.get("/run", headers={"slct-test-wait": "soon"}).status_code == 400
        assert http.get("/nothing").status_code == 404
