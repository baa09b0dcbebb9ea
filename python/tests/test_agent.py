"""A Python activity as a tool of a TypeScript agent."""

import threading

import slct
from programs import PATIENCE


def test_the_model_gets_the_results_of_parallel_calls(client, name, serve):
    both = threading.Barrier(2, timeout=PATIENCE)

    def scan(page: dict):
        both.wait()
        if page["number"] == 2:
            raise slct.Failure("page 2 is blank")
        return "Dear Sir"

    serve(scan, concurrency=2)
    _, results, answer = client.start("agent", name).result(timeout=PATIENCE)
    assert [part["output"] for part in results["content"]] == [
        {"type": "text", "value": "Dear Sir"},
        {"type": "error-text", "value": "page 2 is blank"},
    ]
    assert answer["content"] == [{"type": "text", "text": "Done."}]
