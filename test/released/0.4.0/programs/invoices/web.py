"""A web server that starts and approves the workflow of workflow.ts. Its argument is the port; the default is 8000.

POST /invoices/17 with the text of an invoice starts a run.
POST /invoices/17/approve with a name approves it, and answers its result.
"""

import re
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import slct

client = slct.Client()


def submit(number: str, text: str) -> str:
    run = client.start("invoice", {"name": f"invoice {number}", "text": text}, id=number)
    return f"started {run.id}"


def approve(number: str, by: str) -> str:
    run = client.run(f"invoice/{number}")
    run.tell("approve", {"by": by})
    return run.result(str, timeout=30)


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers.get("content-length", 0))).decode(errors="replace")
        route = re.fullmatch(r"/invoices/(\d+)(/approve)?", self.path)
        if route is None:
            return self.answer(404, "no such route")
        try:
            return self.answer(200, (approve if route[2] else submit)(route[1], body))
        except slct.Failure as failure:
            return self.answer(422, failure.message)
        except slct.SlctError as error:
            return self.answer({"not_found": 404, "exists": 409, "ended": 409}.get(error.code, 503), error.message)

    def answer(self, status: int, text: str) -> None:
        self.send_response(status)
        self.send_header("content-type", "text/plain; charset=utf-8")
        self.end_headers()
        self.wfile.write(f"{text}\n".encode())


if __name__ == "__main__":
    server = ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1]) if len(sys.argv) > 1 else 8000), Handler)
    print(f"Listening on http://127.0.0.1:{server.server_port}", flush=True)
    server.serve_forever()
