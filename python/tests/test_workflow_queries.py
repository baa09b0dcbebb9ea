"""Queries from the Python client. The language itself is tested in test/runs/queries.slow.test.ts."""

import asyncio

import pytest

import slct


@slct.workflow(version=1)
async def parcel(fields: dict[str, object]) -> None:
    slct.set_vars(**fields)
    await asyncio.sleep(3600)


def test_lists_counts_and_changes(slct_cluster, caplog):
    client = slct_cluster.client
    slct_cluster.worker([parcel])
    for key, fields in {"a": {"city": "Berlin", "total": 60.5}, "b": {"city": "Berlin"}, "c": {}}.items():
        client.start(parcel, fields, id=key)
    slct_cluster.advance(1)

    [found] = client.list(type="parcel", where='id == "parcel/a" && vars.total > 50', columns=["vars.city"])
    assert (found.id, found.columns) == ("parcel/a", {"vars.city": "Berlin"})
    assert client.count(by=["vars.city", "status"]) == slct.RunCount(
        3, [slct.RunGroup(("Berlin", "waiting"), 2), slct.RunGroup((None, "waiting"), 1)]
    )
    assert client.count(where="vars.ctiy != 1").count == 0
    assert "the variable ctiy" in caplog.text
    for where in ("", 'stauts == "failed"'):
        with pytest.raises(slct.SlctError) as refused:
            client.change_runs("cancel", type="parcel", where=where)
        assert refused.value.code == "bad_request"
    assert client.change_runs("cancel", type="parcel", where='id != "parcel/a"').changed == ["parcel/b", "parcel/c"]
