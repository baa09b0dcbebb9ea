"""The options `rate` and `concurrency` of a step. The tests of the TypeScript SDK have the rules of the limits."""

from dataclasses import dataclass

import pytest

import slct


@dataclass
class Doc:
    tenant: str | None
    tokens: int = 1


def test_keys_and_weights_come_from_the_arguments_and_one_429_holds_its_key(slct_cluster):
    refused = []

    @slct.step(rate=slct.Limit("10/m", key="doc.tenant", weight="doc.tokens"), concurrency=[slct.Limit(5, key="pool")])
    async def embed(doc: Doc, pool: int = 7) -> None:
        if doc.tenant == "held" and not refused:
            refused.append(doc)
            slct.current_step().retry_after(3600)
            raise OSError("429")

    @slct.workflow(version=1)
    async def index(doc: Doc) -> int:
        await embed(doc, pool=len(doc.tenant))
        return round(slct.now().timestamp())

    slct_cluster.worker(workflows=[index])
    runs = []
    for doc in [Doc("a", 10), Doc("a", 10), Doc("held"), Doc("held"), Doc("b")]:
        runs.append(slct_cluster.client.start(index, doc))
        slct_cluster.advance(0.01)
    ends = [run.result() for run in runs]
    assert [round((end - ends[0]) / 60) for end in ends] == [0, 1, 60, 60, 0]


@pytest.mark.parametrize(
    ("key", "tenant", "found"),
    [
        ("doc.tenant", None, "None"),
        ("doc.tenant", "", "empty"),
        ("doc.tenant", 1.5, "of type float"),
        ("doc.tenent", "a", "missing"),
    ],
)
def test_a_call_without_its_key_pauses_the_run(slct_cluster, key, tenant, found):
    @slct.step(concurrency=slct.Limit(1, key=key))
    def embed(doc: Doc) -> None:
        pytest.fail("The step has run.")

    @slct.workflow(version=1)
    def index() -> None:
        embed(Doc(tenant))

    slct_cluster.worker(workflows=[index])
    with pytest.raises(slct.SlctError, match=f"The key {key} of the step embed is {found}"):
        slct_cluster.client.start(index).result()


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"rate": 5}, "must be a rate"),
        ({"concurrency": 0}, "from 1 on"),
        ({"concurrency": slct.Limit(1, key="tenant")}, r"no parameter 'tenant'.*\(doc\)"),
        ({"concurrency": slct.Limit(1, full="drop")}, "neither `full`"),
    ],
)
def test_a_wrong_limit_is_refused_at_the_definition(options, message):
    with pytest.raises(ValueError, match=message):
        slct.step(**options)(lambda doc: None)
