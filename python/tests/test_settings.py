"""Variables, tokens and TLS."""

import json
import logging
import os
import ssl
import subprocess
import sys
import threading
import traceback

import pytest

import slct
from programs import PATIENCE, ROOT, running
from slct._http.settings import read_settings

SECRET = "slct_" + "s" * 40
needs_workflows = pytest.mark.skipif(sys.version_info < (3, 11), reason="workflows need Python 3.11")


def read(endpoints=None, namespace=None, token=None, verify=None, **env):
    settings = read_settings(endpoints, namespace, token, verify, env)
    return list(settings.endpoints), settings.namespace, settings.current_token


def test_arguments_count_more_than_variables(tmp_path):
    assert read() == (["http://127.0.0.1:8081"], "", "")
    env = {"SLCT_ENDPOINTS": "a:1, http://b:2/", "SLCT_NAMESPACE": "shop", "SLCT_TOKEN": "t\n", "SLCT_CONTEXT": "prod"}
    assert read(**env) == (["http://a:1", "http://b:2"], "shop", "t")
    assert read(["http://c"], "", "u", **env) == (["http://c"], "", "u")
    (tmp_path / "slct").mkdir()
    (tmp_path / "token").write_text("v\nits line for the nodes\n")
    prod = {"endpoints": ["http://d"], "tokenFile": str(tmp_path / "token")}
    (tmp_path / "slct/contexts.json").write_text(json.dumps({"contexts": {"prod": prod}}))
    assert read(SLCT_CONTEXT="prod", XDG_CONFIG_HOME=str(tmp_path)) == (["http://d"], "", "v")


@pytest.mark.parametrize(
    ("given", "message"),
    [
        ({"endpoints": []}, "needs an endpoint"),
        ({"endpoints": "ftp://a"}, "is no endpoint"),
        ({"endpoints": "http://a:99999"}, "is no endpoint"),
        ({"endpoints": f"http://user:{SECRET[5:]}@a"}, "is no endpoint"),
        ({"namespace": SECRET}, "A namespace has"),
        ({"token": f"{SECRET}\nmore"}, "The token has"),
        ({"verify": False}, "verify takes"),
        ({"endpoints": "https://a", "verify": "/no/such/file"}, "/no/such/file cannot be read"),
        ({"SLCT_CONTEXT": "prod", "XDG_CONFIG_HOME": "/no/such/folder"}, "context prod cannot be read"),
    ],
)
def test_a_wrong_setting_is_refused_without_its_secret(given, message):
    with pytest.raises(slct.SlctError, match=message) as caught:
        read(**given)
    assert SECRET[5:] not in repr(caught.value)


@pytest.fixture(scope="module")
def guarded(tmp_path_factory):
    """A node with HTTPS, and a token for the namespace `shop`."""
    folder, main = tmp_path_factory.mktemp("guarded"), ROOT / "dist/src/main.js"
    key = "-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout key.pem"
    request = f"openssl req -x509 {key} -out cert.pem -days 2 -subj /CN=node -addext subjectAltName=IP:127.0.0.1"
    subprocess.run(request.split(), cwd=folder, check=True, capture_output=True)
    made = subprocess.check_output(["node", main, "token", "new", "shop", "--write", "shop:"], text=True)
    token, line = made.splitlines()[:2]
    (folder / "tokens").write_text(line)
    flags = (
        "--id n1 --cluster-id tls --data-dir data --port 0 --tls-cert cert.pem --tls-key key.pem --tokens-file tokens"
    )
    with running("node", main, *flags.split(), "--callback-slots", "0", cwd=folder, stderr=subprocess.PIPE) as node:
        api = next(event["api"] for event in map(json.loads, node.stderr) if event.get("event") == "serving")
        yield {"endpoints": api, "namespace": "shop", "token": token, "verify": folder / "cert.pem"}


def test_a_worker_with_a_token_and_a_private_authority(guarded, caplog):
    caplog.set_level(logging.DEBUG)
    client = slct.Client(**guarded)
    worker = slct.Worker(client)
    worker.activity("ocr", "stop")(lambda: worker.stop() or "done")
    run = client.start("ocr", activity="stop")
    worker.run()
    assert run.result(timeout=PATIENCE) == "done"
    assert guarded["token"] not in f"{caplog.text} {client} {run} {client._transport.settings}"


@needs_workflows
def test_workflow_code_reads_the_verified_sender(guarded):
    @slct.workflow(version=1)
    async def audit(_: None) -> list[str | None]:
        told = await slct.select(approve=slct.inbox("approve", None))
        request = await slct.request("check", None)
        request.reply(None)
        slct.tell(slct.info().id, "approve")
        own = await slct.select(approve=slct.inbox("approve", None))
        return [told.by, request.by, own.by]

    client = slct.Client(**guarded)
    worker = slct.Worker(client, workflows=[audit])
    thread = threading.Thread(target=worker.run)
    thread.start()
    try:
        run = client.start(audit, None)
        run.tell("approve")
        run.ask("check", timeout=PATIENCE)
        assert run.result(timeout=PATIENCE) == ["shop", "shop", None]
    finally:
        worker.stop()
        thread.join()


@pytest.mark.parametrize(
    ("wrong", "code"),
    [({"token": SECRET}, "unauthorized"), ({"namespace": "bank"}, "forbidden"), ({"verify": None}, "unreachable")],
)
def test_a_call_without_the_right_or_the_authority_fails_at_once(guarded, wrong, code):
    with pytest.raises(slct.SlctError) as caught:
        slct.Client(**guarded | wrong, retry_for=3600).start("order")
    assert caught.value.code == code
    assert "slct_" not in "".join(traceback.format_exception(caught.value))


def test_the_advice_for_a_certificate_fits_its_problem(guarded, monkeypatch):
    for variable in ("NODE_EXTRA_CA_CERTS", "SSL_CERT_FILE"):
        monkeypatch.delenv(variable, raising=False)
    with pytest.raises(slct.SlctError, match="give its file as `verify`"):
        slct.Client(**guarded | {"verify": None}).list()
    with pytest.raises(slct.SlctError, match="No authority in `verify` has signed"):
        slct.Client(**guarded | {"verify": ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)}).list()
    with pytest.raises(slct.SlctError, match="a host that the certificate names"):
        slct.Client(**guarded | {"endpoints": guarded["endpoints"].replace("127.0.0.1", "localhost")}).list()


def test_a_worker_with_a_wrong_token_ends(guarded):
    worker = slct.Worker(slct.Client(**guarded | {"token": SECRET}))
    worker.activity("ocr", "scan")(lambda: None)
    with pytest.raises(slct.SlctError, match="unauthorized"):
        worker.run()


@needs_workflows
def test_workflows_with_a_token_and_a_private_authority(guarded, tmp_path):
    (file := tmp_path / "shop.py").write_text(
        "import slct\n@slct.workflow(version=1)\nasync def order() -> str:\n"
        "    slct.set_vars(waits=True)\n    return await slct.inbox('go')\nworkflows = [order]"
    )
    exec(file.read_text(), module := {})
    client = slct.Client(**guarded)
    worker = slct.Worker(client, workflows=module["workflows"])
    (thread := threading.Thread(target=worker.run)).start()
    try:
        run = client.start(module["order"])
        run.vars(until="waits", timeout=PATIENCE)

        file.write_text(file.read_text().replace("'go'", "'stop'"))
        (tmp_path / "token").write_text(guarded["token"])
        place = "-e", guarded["endpoints"], "--namespace", "shop", "--token-file", tmp_path / "token"
        command = "node", ROOT / "dist/src/main.js", "run", "check", file, "--python", sys.executable, *place
        env = os.environ | {"NODE_EXTRA_CA_CERTS": str(guarded["verify"]), "PYTHONPATH": str(ROOT / "python")}
        checked = subprocess.run(command, env=env, capture_output=True, text=True)
        assert (checked.returncode, checked.stdout[:6]) == (1, "BREAKS"), checked.stderr
        assert "(shop.py:5)" in checked.stdout

        run.tell("go", "done")
        assert run.result(timeout=PATIENCE) == "done"
    finally:
        worker.stop()
        thread.join()


@needs_workflows
@pytest.mark.parametrize(("wrong", "code"), [({"token": SECRET}, "unauthorized"), ({"namespace": "bank"}, "forbidden")])
def test_a_worker_of_workflows_without_the_right_ends(guarded, wrong, code):
    order = slct.workflow(version=1, name="order")(lambda: None)
    with pytest.raises(slct.SlctError) as caught:
        slct.Worker(slct.Client(**guarded | wrong), workflows=[order]).run()
    assert caught.value.code == code
