"""A shop's support desk: a web server and a worker in one process. Run it with `uvicorn shop:app`."""

import json
import os
from collections.abc import AsyncIterator
from datetime import timedelta
from typing import Annotated

from agents import Agent, ModelSettings, Runner, function_tool
from clerk import Clerk
from database import Pool
from fastapi import FastAPI, Header, HTTPException, Request
from fastapi.responses import JSONResponse, StreamingResponse
from pydantic import BaseModel

import slct
from slct.openai import Durable, approval_inbox, as_failures

pool = Pool("shop.db")
model = os.environ.get("MODEL") or Clerk()


class Question(BaseModel):
    text: str


class Approval(BaseModel):
    by: str


class Order(BaseModel):
    id: int
    total: int
    refunded_by: str | None


@slct.step
async def read_order(id: int) -> Order | None:
    rows = await pool.execute("SELECT * FROM orders WHERE id = ?", id)
    return Order(**rows[0]) if rows else None


@slct.step
async def pay_back(id: int, approval: Approval) -> None:
    # A second attempt changes nothing.
    await pool.execute("UPDATE orders SET refunded_by = ? WHERE id = ? AND refunded_by IS NULL", approval.by, id)


@function_tool
async def refund(order_id: int) -> str:
    """Refunds an order, if a person approves that."""
    order = await read_order(order_id)
    if order is None or order.refunded_by:
        return f"Order {order_id} has nothing to refund."
    inbox = await approval_inbox("refund", order)
    slct.set_vars(to_approve={"inbox": inbox, "order": order})
    first = await slct.select(ok=slct.inbox(inbox, Approval), late=slct.after(timedelta(days=3)))
    slct.set_vars(to_approve=None)
    if first.value is None:
        return "Nobody has approved the refund."
    await pay_back(order_id, first.value)
    return f"We have refunded {order.total} EUR."


@slct.workflow(version=1)
async def ticket(question: Question) -> str:
    # One refund at a time, because the variable shows only one.
    settings = ModelSettings(parallel_tool_calls=False)
    agent = Agent("support", instructions="Be brief.", model=Durable(model), model_settings=settings, tools=[refund])
    with as_failures():
        return str((await Runner.run(agent, question.text)).final_output)


workflows = [ticket]
client = slct.AsyncClient()
worker = slct.Worker(client, workflows=workflows)
app = FastAPI(lifespan=worker.lifespan)


@app.put("/tickets/{id}", status_code=202)
async def start(id: str, question: Question) -> dict[str, str]:
    return {"run": (await client.start(ticket, question, id=id)).id}


@app.post("/tickets/{id}/{inbox}", status_code=204)
async def approve(id: str, inbox: str, approval: Approval) -> None:
    """The caller names the inbox that it has seen, so an old page approves no other refund."""
    await client.run(ticket, id).tell(inbox, approval)


@app.get("/tickets/{id}")
async def status(id: str) -> dict[str, object]:
    run = await client.run(ticket, id).get()
    return {"status": run.status, "to_approve": run.vars.get("to_approve"), "answer": run.output}


@app.get("/tickets/{id}/text")
async def text(id: str, last_event_id: Annotated[int, Header()] = -1) -> StreamingResponse:
    """A page drops the text of a step when a higher attempt of that step comes."""
    run = client.run(ticket, id)
    # An unknown ticket must raise before the response begins.
    await run.get()

    async def events() -> AsyncIterator[str]:
        async for one in run.subscribe("text", str, from_=last_event_id + 1):
            data = json.dumps({"step": one.step, "attempt": one.attempt, "text": one.value})
            yield f"id: {one.offset}\ndata: {data}\n\n"
        yield "event: end\ndata: {}\n\n"

    return StreamingResponse(events(), media_type="text/event-stream")


@app.get("/orders/{id}")
async def order(id: int) -> Order:
    # Outside of a workflow, a step is an ordinary function.
    if (found := await read_order(id)) is None:
        raise HTTPException(404)
    return found


@app.exception_handler(slct.SlctError)
async def refused(_: Request, error: slct.SlctError) -> JSONResponse:
    return JSONResponse({"error": error.code}, error.status or 503)
