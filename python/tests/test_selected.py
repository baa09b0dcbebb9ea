"""The outcome of a select, as clients and workflows get it."""

import dataclasses

import slct
from slct._client.cases import SelectedInWorkflow
from slct._values.decode import decode
from slct._values.encode import encode


def test_the_select_of_a_client_has_three_fields():
    selected = slct.Selected("job", 1, True)
    assert (dataclasses.astuple(selected), selected.headers) == (("job", 1, True), {})


def test_the_select_of_a_workflow_keeps_its_headers():
    selected = SelectedInWorkflow("job", 1, True, {"trace": "a"})
    assert {selected} == {slct.Selected("job", 1, True)}
    assert repr(selected) == "Selected(tag='job', value=1, ok=True)"
    assert decode(encode(selected, "state"), slct.Selected, "state").headers == {"trace": "a"}


def test_the_json_has_an_index_only_for_a_list():
    """A replay compares the arguments of steps with those that the run has stored."""
    assert encode(SelectedInWorkflow("job", 1, True), "") == {"tag": "job", "value": 1, "ok": True, "headers": {}}
    assert decode(encode(SelectedInWorkflow("job", 1, True, {}, 0), ""), slct.Selected, "").index == 0
