/**
 * A worker that slct calls, without an SDK: an auction with one select for bids and one for its end. The guide is
 * docs/states.md.
 *
 * Run `npm start`, then `SECRET=whsec_… node examples/states/callback.ts [port]`. The response depends only on the state
 * in the call. So you can kill the worker at any time, and a call that arrives twice counts no bid twice.
 */
import { createHmac, timingSafeEqual } from "node:crypto";
import { createServer, type IncomingHttpHeaders, type IncomingMessage } from "node:http";

interface Select {
  readonly ID: string;
  readonly Cases: readonly object[];
  readonly Result?: object;
}

interface State {
  readonly ID: string;
  readonly Data?: { readonly best?: Bid; readonly bids?: number };
  readonly Selects: readonly Select[];
  readonly Results: readonly { readonly Select: string; readonly Data?: unknown }[];
}

interface Bid {
  readonly by: string;
  readonly amount: number;
}

const bodyBytesMax = 8 * 2 ** 20;

const secret = Buffer.from((process.env["SECRET"] ?? "").replace(/^whsec_/, ""), "base64");
if (secret.length === 0) throw new Error("Set SECRET to webhookSecret of cluster.json in the data folder of slct.");

/** The next version of an auction. A call can have the results of both selects. */
function next({ ID, Data, Selects, Results }: State): object {
  const resultOf = (id: string) => Results.find(({ Select }) => Select === id);
  const waiting = Selects.filter(({ Result }) => Result === undefined);
  const bid = { ID: "bid", Cases: [{ Op: "recv", Chan: `bids-${ID}` }] };
  if (resultOf("new")) {
    const Cases = [
      { Op: "recv", Chan: `hammer-${ID}` },
      { Op: "time", After: "1h" },
    ];
    return { Data: { ...Data, bids: 0 }, Selects: [bid, { ID: "end", Cases }] };
  }
  const offer = resultOf("bid")?.Data;
  const data = { ...Data };
  if (isBid(offer)) {
    data.bids = (data.bids ?? 0) + 1;
    if (offer.amount > (data.best?.amount ?? 0)) data.best = offer;
  }
  // A waiting select must be repeated, or named in `Cancel`. If a bid arrives during this call, slct refuses to cancel
  // its select, and calls again with both results. So no bid is lost.
  if (resultOf("end")) return { Data: data, Selects: [], Cancel: waiting.map((select) => select.ID) };
  return { Data: data, Selects: [...waiting, bid] };
}

function isBid(value: unknown): value is Bid {
  const { by, amount } = (value ?? {}) as Partial<Bid>;
  return typeof by === "string" && typeof amount === "number";
}

/** The signature is that of Standard Webhooks. It covers the exact bytes of the body. */
function isSigned(headers: IncomingHttpHeaders, body: Buffer): boolean {
  const [id, time, signatures] = ["id", "timestamp", "signature"].map((name) => String(headers[`webhook-${name}`]));
  const isRecent = Math.abs(Date.now() / 1000 - Number(time)) <= 300;
  const digest = createHmac("sha256", secret).update(`${id}.${time}.`).update(body).digest("base64");
  const right = Buffer.from(`v1,${digest}`);
  const given = (signatures ?? "").split(" ").map((text) => Buffer.from(text));
  return isRecent && given.some((one) => one.length === right.length && timingSafeEqual(one, right));
}

async function respond(request: IncomingMessage): Promise<{ status: number; body?: object }> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes <= bodyBytesMax) chunks.push(chunk);
  }
  if (bytes > bodyBytesMax) return { status: 413 };
  const body = Buffer.concat(chunks);
  if (!isSigned(request.headers, body)) return { status: 401 };
  const state = JSON.parse(body.toString()) as State;
  // slct signs the call of any state that names this URL.
  if (!state.ID.startsWith("auction-")) return { status: 403 };
  return { status: 200, body: next(state) };
}

const port = Number(process.argv[2] ?? 3000);
createServer((request, response) => {
  respond(request).then(
    ({ status, body }) => response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body)),
    (error: unknown) => {
      // slct retries a failed call.
      console.error(error);
      response.writeHead(500).end();
    },
  );
}).listen(port, "127.0.0.1", () => console.log(`listening at http://127.0.0.1:${port}/`));
