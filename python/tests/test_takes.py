"""Limits and the case `take`."""

import asyncio

import httpx
import pytest

import slct
from programs import PATIENCE


def test_a_slot_and_tokens_or_a_timeout(cluster, name):
    def select(*needs):
        return client.select(go=slct.take(*needs), late=slct.after(0.05))

    with slct.Client(cluster.endpoints, namespace=name) as client:
        client.put_limit("db", 1)
        client.put_limit("tokens", 1000, per=3600)
        tokens = slct.Need("tokens", weight=800)
        got = select("db", tokens)
        assert (got.tag, select("db").tag) == ("go", "late")
        client.free(got.value)
        client.free(got.value)
        assert select("db", tokens).tag == "late"
        client.put_limit("tokens", 2000, per=3600, keys={"shop": 0})
        assert select(slct.Need("tokens", "shop")).tag == "late"
        client.free(select("db", tokens).value)
        with pytest.raises(slct.SlctError, match="gpu, which does not exist"):
            select("gpu")
    holders = httpx.get(f"{cluster.endpoints[0]}/state", params={"prefix": f"{name}:slct.holder/"}, trust_env=False)
    assert holders.json()["States"] == []


def test_a_place_ends_with_its_lease(cluster, name):
    async def main():
        async with slct.AsyncClient(cluster.endpoints, namespace=name) as client:
            for count in (0, 1):
                await client.put_limit("db", count)
            await client.select(go=slct.take("db", lease=1))
            return await client.select(go=slct.take("db"), late=slct.after(PATIENCE))

    assert asyncio.run(main()).tag == "go"


def test_wrong_arguments(client, name):
    for wrong, message in [
        (slct.take, "at least one limit"),
        (lambda: slct.take("db", lease=0), "lease"),
        (lambda: slct.take(slct.Need("db", weight=-1)), "weight"),
        (lambda: client.free(None), "needs the place"),
        (lambda: client.put_limit(client.start(name).id, 1), "is no limit"),
    ]:
        with pytest.raises(slct.SlctError, match=message):
            wrong()
