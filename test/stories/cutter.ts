/**
 * A proxy that ends the session of a worker after each response that the worker has not given before. Every second time, the host
 * does not get that response. Responses to replays pass, because without them no session could get any further than the last one.
 */
import { once } from "node:events";
import { createServer, request, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { createInterface } from "node:readline";
import { buffer } from "node:stream/consumers";

interface Question {
  readonly Is: string;
  readonly N: number;
  readonly Run: number;
  readonly Session: string;
  readonly Replay?: boolean;
  readonly ID?: string;
  readonly Turns?: readonly (readonly { readonly Start?: { readonly ID: string } }[])[];
}

interface Session {
  /** What each question is about. */
  readonly questions: Map<number, string>;
  readonly cut: () => void;
}

/** A result that the host could not store comes again with a later time, and is still the same question. */
function withoutTimes(name: string, value: unknown): unknown {
  return name === "At" ? undefined : value;
}

export class Cutter {
  cuts = 0;
  readonly #api: string;
  readonly #server = createServer((req, res) => void this.#serve(req, res).catch(() => res.destroy()));
  readonly #sessions = new Map<string, Session>();
  readonly #responded = new Set<string>();

  constructor(api: string) {
    this.#api = api;
    // Only plain HTTP lets it see each response of the worker.
    this.#server.on("upgrade", (_, socket) => socket.destroy());
  }

  async listen(): Promise<string> {
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  close(): void {
    this.#server.close().closeAllConnections();
  }

  async #serve(req: IncomingMessage, res: ServerResponse): Promise<void> {
    const body = await buffer(req);
    const session = this.#sessions.get(req.url?.replace("/session/", "") ?? "");
    const isCut = session !== undefined && this.#hasNews(session, body.toString());
    if (isCut && ++this.cuts % 2 === 0) return (session.cut(), void res.destroy());
    const sent = request(this.#api + req.url, { method: req.method, headers: req.headers });
    res.once("close", () => res.writableFinished || sent.destroy());
    const [response] = (await once(sent.end(body), "response")) as [IncomingMessage];
    sent.on("error", () => res.destroy());
    if (req.url === "/session") this.#follow(response, req, () => res.destroy());
    response.on("error", () => res.destroy()).pipe(res.writeHead(response.statusCode ?? 500, response.headers));
    if (isCut) session.cut();
  }

  #hasNews({ questions }: Session, body: string): boolean {
    const responses = (JSON.parse(body) as Question[]).filter(({ Is }) => Is === "turns" || Is === "ended");
    const before = this.#responded.size;
    for (const { N } of responses) if (questions.has(N)) this.#responded.add(questions.get(N) as string);
    return this.#responded.size > before;
  }

  #follow(response: IncomingMessage, { headers }: IncomingMessage, cut: () => void): void {
    const questions = new Map<number, string>();
    const runs = new Map<number, string>();
    const lines = createInterface({ input: response }).on("error", () => undefined);
    lines.on("line", (line) => {
      const { Is, N, Run, Session, Replay, ID, Turns } = JSON.parse(line || "{}") as Question;
      const start = Turns?.[0]?.[0]?.Start;
      if (Is === "session") this.#sessions.set(Session, { questions, cut });
      if (start) runs.set(Run, start.ID);
      const about = ID ?? `${runs.get(Run)} ${JSON.stringify(Turns, withoutTimes)}`;
      if (Is === "attempt" || Replay === false) questions.set(N, `${String(headers["slct-worker"])} ${about}`);
    });
  }
}
