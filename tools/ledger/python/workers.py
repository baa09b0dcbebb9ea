"""The Python side of all workers of a ledger. It answers each line of interpreter.ts with one line.

It has the executions of a real worker, but no connection and no clock. So a seed always plays in the same way.
"""

import json
import logging
import sys
from typing import Any

from statements import Code, Frame, Json, execute, given

import slct
from slct._workflows.definitions import Definitions
from slct._workflows.replay.executions import Executions

# Each workflow calls only the next one.
NAMES = ("main", "child", "grandchild")
RATE_PERIOD = "120s"
BYTES_MAX = 2**20


def workflows_of(program: Json, version: int, has_bug: bool, reports: list[Json]) -> list[slct.Workflow[Json, Json]]:
    workflows: list[slct.Workflow[Json, Json]] = []
    for name in reversed([one for one in NAMES if one in program]):
        code = Code(version, has_bug, workflows[-1] if workflows else None, reports)
        workflows.append(workflow_of(program, name, code))
    return workflows


def workflow_of(program: Json, name: str, code: Code) -> slct.Workflow[Json, Json]:
    definition = program[name]
    change = program.get("changedLimit") if name == "main" and code.version > 1 else None
    key = "tenant" if bool(definition.get("isKeyed")) != (change == "other key") else None
    options: dict[str, Any] = given({"timeout": definition.get("timeout"), "migrate": program.get("migrates")})
    if "concurrency" in definition and change != "none":
        options["concurrency"] = slct.Limit(definition["concurrency"], key)
    if "rate" in definition:
        options["rate"] = slct.Limit(f"{definition['rate']}/{RATE_PERIOD}", key)

    async def run(input: Json) -> Json:
        frame = Frame(code, input, input.get("path") or slct.info().key + input.get("life", ""), input.get("item"))
        frame.report(frame.path, "begin", tenant=input["tenant"])
        return await execute(definition["body"], frame)

    return slct.workflow(name=name, version=code.version, **options)(run)


class Worker:
    def __init__(self, program: Json, version: int) -> None:
        """Version 2 corrects the bug, also in the version 1 that it keeps."""
        self.reports: list[Json] = []
        kept = [1] if version > 1 and not program.get("migrates") else []
        served = [workflows_of(program, one, version == 1, self.reports) for one in [*kept, version]]
        self.definitions = Definitions([workflow for workflows in served for workflow in workflows])
        self.executions = Executions(self.definitions, BYTES_MAX, "off")

    def take(self, message: Json) -> Json:
        if message["Is"] == "attempt":
            return {"request": self._request_of(message["Run"], message["Op"])}
        answers = [json.loads(one) for one in self.executions.take(message) if isinstance(one, bytes)]
        reports = self.reports.copy()
        self.reports.clear()
        # A dropped execution has no effects, so its reports do not count.
        return {"answers": answers, "reports": reports if message["Is"] == "turns" else []}

    def _request_of(self, run: int, op: str) -> Json:
        found = self.executions.step(run, op)
        return None if found is None else found[1].for_attempt()[0][0]


def serve() -> None:
    logging.getLogger("slct").setLevel(logging.ERROR)
    workers: dict[int, Worker] = {}
    with open(sys.argv[1]) as lines, open(sys.argv[2], "w") as replies:
        for line in lines:
            call = json.loads(line)
            if "program" in call:
                worker = workers[call["worker"]] = Worker(call["program"], call["version"])
                reply = worker.definitions.declare()
            elif "message" in call:
                reply = workers[call["worker"]].take(call["message"])
            else:
                workers.pop(call["worker"]).executions.forget_all()
                reply = {}
            print(json.dumps(reply), file=replies, flush=True)


if __name__ == "__main__":
    serve()
