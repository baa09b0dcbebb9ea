"""Plays an execution without a host."""

import json

import slct
from slct._values.forms import revive
from slct._workflows.definitions import Definitions
from slct._workflows.replay.executions import Executions

CANCELLED = {"Message": "stop", "Code": "cancelled"}
CANCEL = {"Cancel": CANCELLED}
BYTES_MAX = 10_000


@slct.step
async def echo(value: object = None) -> object:
    return value


@slct.step
def plain(value: int = 0) -> int:
    return value


class Played:
    """One execution. Each call is a turn, and gives its commands in short, such as `step 1, select 2`."""

    def __init__(self, function, *, start=None, guard=None, **message):
        definitions = Definitions([slct.workflow(version=3, name="w")(function)])
        self.executions, self.message = Executions(definitions, BYTES_MAX, guard), message
        self.start = {"ID": "w/1", "Workflow": "w", "Version": "3", "Seed": "s", **(start or {})}
        self.first = self({"Start": self.start, "At": 1_798_000_000_123})

    def __call__(self, *events):
        events = [with_tree(event) for event in events]
        [response] = self.executions.take({"Is": "turns", "N": 1, "Run": 1, "Turns": [events], **self.message})
        [self.commands] = json.loads(response)["Turns"]
        self.last = self.commands[-1] if self.commands else None
        return ", ".join(f"{one['Do']} {one.get('Op', one.get('Key', ''))}".strip() for one in self.commands)

    def forget(self):
        self.executions.take({"Is": "forget", "Run": 1})


def with_tree(event):
    """Does what the exchange of a worker does."""
    if "Start" in event:
        return event | {"Start": event["Start"] | {"Input": revive(event["Start"].get("Input"))}}
    return event | {"Value": revive(event["Value"])} if "Value" in event else event


def value(op, value=None):
    return {"Op": op, "Value": value, "Case": 0}


def error(op, error=CANCELLED):
    return {"Op": op, "Error": error}
