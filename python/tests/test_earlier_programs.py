"""What programs of earlier releases rely on, besides the values that they send."""

import dataclasses

import slct
from slct._cases import SelectedInWorkflow
from slct._decode import decode_whole
from slct._encode import encode


def test_a_star_import_keeps_the_names_that_a_program_has():
    program = {}
    exec("import random, select, uuid; log = 1; send = 2; from slct import *; found = list(map(str, [1]))", program)
    assert [program[name].__name__ for name in ("random", "select", "uuid")] == ["random", "select", "uuid"]
    assert not any(program[name] is getattr(slct, name) for name in ("random", "select", "uuid"))
    assert (program["log"], program["send"], program["found"]) == (1, slct.send, ["1"])


def test_a_star_import_gives_all_other_names():
    program = {}
    exec("from slct import *", program)
    assert [name for name in slct.__all__ if program.get(name) is not getattr(slct, name)] == ["map"]


def test_the_select_of_a_client_has_three_fields():
    selected = slct.Selected("job", 1, True)
    assert (dataclasses.astuple(selected), selected.headers) == (("job", 1, True), {})


def test_the_select_of_a_workflow_keeps_its_headers():
    selected = SelectedInWorkflow("job", 1, True, {"trace": "a"})
    assert {selected} == {slct.Selected("job", 1, True)}
    assert repr(selected) == "Selected(tag='job', value=1, ok=True)"
    assert decode_whole(encode(selected, "state"), slct.Selected, "state").headers == {"trace": "a"}
