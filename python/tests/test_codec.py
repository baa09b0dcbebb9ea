"""The stored forms of encoded values, which the tests of the TypeScript SDK check too, and the errors of a codec."""

import json
import sys

import pytest

import slct
from programs import ROOT
from slct._client.runs import Caller
from slct._client.schedules import trigger_schedule
from slct._http.request import NodeResponse
from slct._interceptors import Hooks
from slct._values.codecs import Codecs, shown_error, stored_error

SHARED = json.loads((ROOT / "test/sdk/codec/vectors.json").read_text())
KEY = bytes.fromhex(SHARED["key"])


def written(codecs, chan, plain):
    if chan == "jobs":
        return codecs.encode_for_channel(plain)
    if "error" in plain:
        return {"error": stored_error(codecs.encode_error(shown_error(plain["error"])))}
    return {"value": codecs.encode(plain["value"]), "headers": codecs.encode_headers(plain["headers"])}


@pytest.mark.parametrize("vector", SHARED["vectors"], ids=lambda vector: vector["name"])
def test_it_writes_and_reads_the_bytes_of_typescript(vector, monkeypatch):
    codecs, plain, stored = Codecs(slct.encrypted(KEY)), vector["plain"], vector["stored"]
    with monkeypatch.context() as patch:
        patch.setattr("os.urandom", lambda _: bytes.fromhex(SHARED["nonce"]))
        assert written(codecs, vector["chan"], plain) == stored
    if "error" in plain:
        assert codecs.decode(shown_error(stored["error"])) == shown_error(plain["error"])
    else:
        assert codecs.decode(stored) == plain


@pytest.mark.parametrize(
    ("reader", "code"), [([], "encoded"), ([(KEY, "2")], "encoded"), ([(bytes(16), "1")], "bad_answer")]
)
def test_a_value_needs_its_key(reader, code):
    stored = Codecs(slct.encrypted(KEY)).encode("secret")
    with pytest.raises(slct.SlctError, match="aes-gcm:1") as raised:
        Codecs([slct.encrypted(*one) for one in reader]).decode(stored)
    assert raised.value.code == code


def test_a_codec_that_covers_nothing_only_reads():
    codecs = Codecs(slct.encrypted(KEY, covers="none"))
    assert codecs.encode("plain") == "plain"
    assert codecs.decode(Codecs(slct.encrypted(KEY)).encode("secret")) == "secret"


def test_the_error_names_the_missing_package(monkeypatch):
    monkeypatch.setitem(sys.modules, "cryptography.hazmat.primitives.ciphers.aead", None)
    with pytest.raises(ImportError, match="pip install cryptography"):
        slct.encrypted(KEY)


def test_a_trigger_without_the_codec_of_its_schedule_starts_nothing():
    call = trigger_schedule(Caller("", Hooks(()).client, codecs=Codecs(None)), "nightly")
    assert next(call).method == "GET"
    state = {"Status": "waiting", "Data": {"codec": "aes-gcm:1", "bytes": ""}}
    with pytest.raises(slct.SlctError, match="hides a value"):
        call.send(NodeResponse(200, state, 0))
