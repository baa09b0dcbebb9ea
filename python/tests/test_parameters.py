"""Which parameters of an activity get the input and the task, if their hints are strings."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Annotated

import pytest

import slct
from slct import Task as Attempt
from slct._worker.activity import Activity

TASK = slct.Task()


@dataclass
class Task:
    id: str


def result_of(function):
    activity = Activity(function)
    activity.resolve_hints()
    return activity.call({"id": "17"}, TASK)


def test_hints_are_compared_as_classes():
    def optional(todo: Task, context: slct.Task | None = None):
        return todo, context

    def renamed(context: Attempt, todo: Task):
        return todo, context

    def annotated(context: Annotated[slct.Task, "note"], task: Annotated[Task, "note"]):
        return task, context

    for function in (optional, renamed, annotated):
        assert result_of(function) == (Task("17"), TASK)


def test_a_hint_counts_more_than_the_name_task():
    def close(task, context: slct.Task):
        return task, context

    assert result_of(close) == ({"id": "17"}, TASK)


def test_a_class_can_be_defined_after_the_function():
    module = {}
    exec("def close(todo: Task): return todo", module)
    activity = Activity(module["close"])
    module["Task"] = Task
    activity.resolve_hints()
    assert activity.call({"id": "17"}, TASK) == Task("17")


@pytest.mark.parametrize("parameters", ["it: Task", "it: slct.Task | None = None", "input, it: Unknown"])
def test_the_hint_of_the_task_can_be_imported_only_for_type_checking(parameters):
    module = {}
    exec(f"def close({parameters}): return it", module)
    assert result_of(module["close"]) is TASK


def test_two_inputs_are_refused():
    def add(first: int, second: int): ...

    with pytest.raises(TypeError, match="two inputs"):
        Activity(add)


def test_an_input_that_json_cannot_hold_is_refused_at_the_start():
    def needs(data: complex): ...
    def may_lack(data: complex = 1j): ...

    Activity(may_lack).resolve_hints()
    with pytest.raises(TypeError, match=r"needs.*cannot be read as complex"):
        Activity(needs).resolve_hints()
