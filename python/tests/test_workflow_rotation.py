"""A client and a worker with `token_file`, at a node whose tokens change."""

import hashlib
import logging
import threading

import pytest

import slct
from programs import PATIENCE, Cluster, wait_for


@pytest.fixture
def node(tmp_path, monkeypatch):
    def allow(token):
        hashes = {name: hashlib.sha256(name.encode()).hexdigest() for name in ("ops", token)}
        (tmp_path / "tokens").write_text(f"ops admin {hashes['ops']}\nshop write * {hashes[token]}\n")

    allow("old")
    monkeypatch.setenv("SLCT_TOKEN", "ops")
    with Cluster(tmp_path / "data", "--tokens-file", tmp_path / "tokens", nodes=1) as cluster:
        cluster.allow = allow
        yield cluster


@pytest.mark.parametrize("content", [b"old", b"old\r\n", b"\xef\xbb\xbfold\n", b"\n old \nits line for the nodes\n"])
def test_a_file_as_people_save_it(tmp_path, content):
    (tmp_path / "token").write_bytes(content)
    assert slct.Client(token_file=tmp_path / "token")._transport.settings.current_token == "old"


@pytest.mark.parametrize(
    ("content", "cause"),
    [(None, "cannot be read"), (b" \n", "is empty"), ("old".encode("utf-16"), "is not UTF-8"), (b"a b", "has a space")],
)
def test_a_file_without_a_token_is_refused(tmp_path, content, cause):
    if content is not None:
        (tmp_path / "token").write_bytes(content)
    with pytest.raises(slct.SlctError, match=f"token {cause}"):
        slct.Client(token_file=tmp_path / "token")


def test_a_step_and_an_activity_that_run_during_a_rotation_run_once(node, tmp_path, caplog):
    file, began, may_end = tmp_path / "token", [], threading.Event()
    file.write_text("old\n")

    def work(what: str) -> str:
        began.append(what)
        may_end.wait(PATIENCE)
        return what

    charge = slct.step(retry=slct.Retry(attempts=1))(work)

    @slct.workflow(version=1)
    async def order() -> str:
        return await charge.aio("step")

    with slct.Client(node.endpoints, token_file=file) as client, slct.Client(node.endpoints, token="old") as old:
        worker = slct.Worker(client, workflows=[order])
        worker.activity("jobs")(work)
        thread = threading.Thread(target=worker.run)
        thread.start()
        try:
            runs = [client.start(order, id="1"), client.start("jobs", "activity", id="1", activity="work")]
            wait_for(lambda: len(began) == 2)
            file.write_text("")
            assert client._transport.settings.token.read_again() == "old"
            file.write_text("next\n")
            node.allow("next")
            wait_for(lambda: is_refused(old))
            may_end.set()
            assert [run.result(timeout=PATIENCE) for run in runs] == ["step", "activity"]
            assert client.start(order, id="2").result(timeout=PATIENCE) == "step"
        finally:
            worker.stop(at_once=True)
            thread.join(PATIENCE)
    assert sorted(began) == ["activity", "step", "step"]
    assert [one.message for one in caplog.records if one.levelno >= logging.WARNING] == []


def is_refused(client):
    try:
        client.run("order/1").get()
    except slct.SlctError as error:
        return error.code == "unauthorized"
    return False
