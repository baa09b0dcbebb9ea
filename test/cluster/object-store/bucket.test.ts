/**
 * The client of S3 against responses that a test server cannot give. test/integrations/services/bucket.test.ts uses a real server.
 */
import { once } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import { buffer } from "node:stream/consumers";
import { describe, expect, test } from "vitest";
import { parseAddress } from "../../../cluster/object-store/s3/address.ts";
import { openBucket } from "../../../cluster/object-store/s3/bucket.ts";
import type { Limits } from "../../../cluster/object-store/s3/caller.ts";
import { retryLimits } from "../../../cluster/object-store/retries.ts";
import { transfer } from "../../../cluster/object-store/transfer.ts";
import { bytesOf, keysIn, uploadOf } from "./contract.ts";
import { respond, refusal, serve, stored, type Script } from "./scripted.ts";

const keys = {
  AWS_ACCESS_KEY_ID: "KEY",
  AWS_SECRET_ACCESS_KEY: "the-secret\n",
  AWS_SESSION_TOKEN: "the-token",
  AWS_EC2_METADATA_DISABLED: "true",
};

function bucketAt(endpoint: string, limits: Partial<Limits> = {}, env: Record<string, string> = keys) {
  return openBucket(parseAddress(`s3://acme/p?endpoint=${endpoint}`, env), env, { firstPauseMsMax: 1, ...limits });
}

async function scripted(scripts: readonly Script[], limits: Partial<Limits> = {}) {
  const served = await serve(...scripts);
  return { ...served, store: bucketAt(served.endpoint, limits) };
}

const error = (kind: string, text: string) => ({ kind, message: expect.stringContaining(text) as string });
const silence: Script = () => undefined;

describe("retries", () => {
  test.for<[string, Script]>([
    ["SlowDown", refusal(503, "SlowDown")],
    ["InternalError", refusal(500, "InternalError")],
    ["a proxy's 502", respond(502, "<html>Bad Gateway</html>")],
    ["429", respond(429)],
    ["RequestTimeout", refusal(400, "RequestTimeout")],
    ["a broken connection", (response) => response.destroy()],
    [
      "a body that is cut off",
      (response) => response.writeHead(200, { "content-length": 9 }).write("who", () => response.destroy()),
    ],
  ])("%s is retried", async ([, failure]) => {
    const { store, requests } = await scripted([failure, failure, respond(200, "whole")]);
    expect(await store.get("k")).toEqual(bytesOf("whole"));
    expect(requests).toHaveLength(3);
  });

  test("an error in a response with the status 200 is retried", async () => {
    const { store, requests } = await scripted([refusal(200, "InternalError"), stored]);
    await store.put("k", bytesOf("v"));
    expect(requests).toHaveLength(2);
  });

  test("they end, after pauses that grow", async () => {
    const { store, requests } = await scripted([refusal(503, "SlowDown")], { firstPauseMsMax: 8 });
    const startMs = performance.now();
    await expect(store.put("k", bytesOf("v"))).rejects.toMatchObject({
      kind: "unreachable",
      message:
        "Cannot write k in s3://acme/p: the store is busy or failing. Try again later (HTTP 503, SlowDown; 6 attempts).",
    });
    expect(requests).toHaveLength(6);
    expect(performance.now() - startMs).toBeGreaterThan(100);
  });

  test("they end at once if Retry-After asks for more time than is left", async () => {
    const { store, requests } = await scripted([respond(429, "", { "retry-after": "9" })], { retryingMsMax: 8000 });
    await expect(store.get("k")).rejects.toMatchObject(error("unreachable", "busy"));
    expect(requests).toHaveLength(1);
  });

  test("a silent server, and one that never ends its response, cannot hang a call", async () => {
    const silent = await scripted([silence], { silenceMsMax: 20, attemptsMax: 2 });
    await expect(silent.store.get("k")).rejects.toMatchObject(error("unreachable", "silent for 0.02 s; 2 attempts"));
    const endless = await scripted([(response) => response.write("a")], { attemptMsMax: 40, attemptsMax: 1 });
    await expect(endless.store.get("k")).rejects.toMatchObject(error("unreachable", "no whole response in 0.04 s"));
  });

  test("a closed port is named", async () => {
    const { store, server, endpoint } = await scripted([]);
    await once(server.close(), "close");
    await expect(store.get("k")).rejects.toMatchObject(error("unreachable", `${endpoint} does not respond`));
  });

  test.for<[string, Script]>([
    ["an attempt", silence],
    ["a pause", respond(503, "", { connection: "close" })],
  ])("a signal ends %s", async ([name, script]) => {
    const { store, server } = await scripted([script], { firstPauseMsMax: 1e6, pauseMsMax: 1e6, retryingMsMax: 1e7 });
    const stop = new AbortController();
    const call = store.get("k", { signal: stop.signal });
    const [, response] = (await once(server, "request")) as [unknown, ServerResponse];
    if (name === "a pause") await once(response.req.socket, "close");
    stop.abort(new Error("enough"));
    await expect(call).rejects.toBe(stop.signal.reason);
  });
});

describe("refusals", () => {
  const anHourAgo = { date: new Date(Date.now() - 3_600_000).toUTCString() };

  test.for<[string, string, Script]>([
    ["credentials", "the session token has expired", refusal(400, "ExpiredToken")],
    ["credentials", "Check AWS_SESSION_TOKEN", refusal(400, "InvalidToken")],
    ["denied", "access is denied", refusal(403, "AllAccessDisabled")],
    ["full", "is full", refusal(507, "XMinioStorageFull")],
    ["full", "is full", refusal(403, "QuotaExceeded")],
    ["refused", "minutes ahead of that of the store", refusal(403, "RequestTimeTooSkewed", "", anHourAgo)],
    ["refused", "(HTTP 400, InvalidRequest, a < b)", refusal(400, "InvalidRequest", "<Message>a &lt; b</Message>")],
    ["refused", "redirects", respond(308, "", { location: "/elsewhere" })],
    ["refused", "too large", respond(413, "<html></html>")],
  ])("%s: %s", async ([kind, text, script]) => {
    const { store, requests } = await scripted([script]);
    await expect(store.put("k", bytesOf("v"))).rejects.toMatchObject(error(kind, text));
    expect(requests).toHaveLength(1);
  });

  test("a message has no secret that the server repeats", async () => {
    const { store, requests } = await scripted([
      refusal(400, "InvalidToken", "<Message>the-token, the-secret</Message>"),
    ]);
    await expect(store.get("k")).rejects.toThrow("InvalidToken, …, …)");
    expect(requests[0]?.headers["x-amz-security-token"]).toBe("the-token");
  });

  test.for([
    [{ AWS_ACCESS_KEY_ID: "" }, "AWS_ACCESS_KEY_ID is not set"],
    [{ AWS_SECRET_ACCESS_KEY: "" }, "AWS_SECRET_ACCESS_KEY is not set"],
    [{ AWS_SESSION_TOKEN: "the\ntoken" }, "AWS_SESSION_TOKEN has a line break"],
  ] as const)("%j sends nothing", async ([change, text]) => {
    const { endpoint, requests } = await serve(stored);
    await expect(bucketAt(endpoint, {}, { ...keys, ...change }).get("k")).rejects.toMatchObject(
      error("credentials", text),
    );
    expect(requests).toEqual([]);
  });

  test.for([200, 404])("a web server that responds with %i is no store", async (status) => {
    const { store } = await scripted([respond(status, "<html></html>", { "content-type": "text/html", etag: '"1"' })]);
    const results = await Promise.allSettled([
      store.put("k", bytesOf("v")),
      store.get("k"),
      store.delete("k"),
      keysIn(store),
    ]);
    const reason = error("refused", "does not respond as S3 does");
    expect(results).toMatchObject([{ reason }, { reason }, { reason }, { reason }]);
  });

  test("another protocol, a wrong scheme and a huge response are named", async () => {
    const other = await scripted([(_, request) => request.socket.end("SSH-2.0\r\n")]);
    await expect(other.store.get("k")).rejects.toMatchObject(error("refused", "does not respond as S3 does"));
    const secure = bucketAt(other.endpoint.replace("http", "https"));
    await expect(secure.get("k")).rejects.toMatchObject(error("refused", "does not speak TLS"));
    const huge = await scripted([respond(200, "12345")], { responseBytesMax: 4 });
    await expect(huge.store.get("k")).rejects.toMatchObject(error("refused", "more than 4 bytes"));
  });

  test("a large upload asks first, and goes ahead if a proxy does not reply", async () => {
    const { store, server } = await scripted([]);
    const large = new Uint8Array(2 ** 20);
    const onAsk = (script: Script) =>
      server.once("checkContinue", (request: IncomingMessage, response: ServerResponse) => script(response, request));
    onAsk(refusal(403, "AccessDenied"));
    await expect(store.put("k", large)).rejects.toMatchObject({ kind: "denied" });
    let received = 0;
    onAsk((response, request) => {
      request.on("data", (chunk: Buffer) => (received += chunk.length));
      request.on("end", () => stored(response, request));
    });
    await store.put("k", large);
    expect(received).toBe(large.length);
  });
});

describe("regions", () => {
  const moved = (region: string) => refusal(301, "PermanentRedirect", "", { "x-amz-bucket-region": region });

  test.for<[string, Script]>([
    ["a header", moved("eu-west-1")],
    ["an error", refusal(400, "AuthorizationHeaderMalformed", "<Region>eu-west-1</Region>")],
  ])("the client follows the region in %s, and remembers it", async ([, script]) => {
    const { store, requests } = await scripted([script, stored]);
    await store.put("a", bytesOf("a"));
    await store.put("b", bytesOf("b"));
    expect(requests.map(({ headers }) => headers.authorization?.split("/")[2])).toEqual([
      "us-east-1",
      "eu-west-1",
      "eu-west-1",
    ]);
  });

  test("it follows only once", async () => {
    const { store } = await scripted([moved("eu-west-1"), moved("eu-west-2")]);
    await expect(store.get("k")).rejects.toMatchObject(error("refused", "Add ?region=eu-west-2"));
  });
});

describe("lists", () => {
  const contents = (key: string) => `<Contents><Key>${key}</Key><Size>1</Size></Contents>`;
  const more = (token: string) =>
    `<IsTruncated>true</IsTruncated><NextContinuationToken>${token}</NextContinuationToken>`;
  const page = (keys: readonly string[], rest = "") =>
    respond(200, `<ListBucketResult xmlns="s3">${keys.map(contents).join("")}${rest}</ListBucketResult>`);

  test("pages may be empty, and have encoded keys, entities and markers of folders", async () => {
    const { store, requests } = await scripted([
      page(["p%2Fa+b%2B%0A"], `${more("1+/=&amp;")}<EncodingType>url</EncodingType>`),
      page([], more("2")),
      page(["p/b+%20&amp;&#34;&#x1F600;", "p/c/"]),
    ]);
    expect(await keysIn(store, "", { after: "a b" })).toEqual(["a b+\n", 'b+%20&"😀']);
    expect(requests.map(({ url }) => url?.replace("/acme?list-type=2&encoding-type=url&prefix=p%2F&", ""))).toEqual([
      "start-after=p%2Fa%20",
      "continuation-token=1%2B%2F%3D%26",
      "continuation-token=2",
    ]);
  });

  test("a page is read only when the caller needs it", async () => {
    const { store, requests } = await scripted([page(["p/a"], more("1"))]);
    for await (const { key } of store.list("")) if (key === "a") break;
    expect(requests).toHaveLength(1);
  });

  test.for<[string, Script]>([
    ["cut off or malformed", respond(200, `<ListBucketResult>${contents("p/a")}`)],
    ["supports ListObjectsV2", page(["p/a"], "<IsTruncated>true</IsTruncated>")],
    ["repeats a page", page([], more("1"))],
  ])("a list never ends early or goes on for ever: %s", async ([text, script]) => {
    await expect(keysIn((await scripted([script])).store)).rejects.toThrow(text);
  });
});

describe("streams", () => {
  test("are not repeated, because their client does that", async () => {
    const { store, requests } = await scripted([refusal(503, "SlowDown")]);
    const upload = uploadOf(bytesOf("value"));
    await expect(store.putStream("k", upload)).rejects.toMatchObject(error("unreachable", "busy"));
    await expect(store.getStream("k")).rejects.toMatchObject(error("unreachable", "busy"));
    expect(requests.map(({ method }) => method)).toEqual(["PUT", "GET"]);
    expect(requests[0]?.headers["x-amz-content-sha256"]).toBe(upload.sha256);
  });

  test.for<[string, Script, number, string | undefined]>([
    ["SlowDown", refusal(503, "SlowDown"), 2, undefined],
    ["another region", refusal(301, "PermanentRedirect", "<Region>eu-west-1</Region>"), 2, undefined],
    ["a denied access", refusal(403, "AccessDenied"), 1, "denied"],
  ])("a transfer after %s", async ([, failure, attempts, kind]) => {
    const { store, requests } = await scripted([failure, stored]);
    const limits = { ...retryLimits, firstPauseMsMax: 1 };
    const upload = transfer((signal) => store.putStream("k", uploadOf(bytesOf("value")), { signal }), { limits });
    expect(await upload.catch((error: { kind: string }) => error.kind)).toBe(kind);
    expect(requests).toHaveLength(attempts);
  });

  test("only a store that demands a checksum gets one", async () => {
    const demand = "Content-MD5 OR x-amz-checksum- HTTP header is required for Put Object requests with Object Lock";
    const { store, requests } = await scripted([
      refusal(400, "InvalidRequest", `<Message>${demand}</Message>`),
      stored,
    ]);
    const limits = { ...retryLimits, firstPauseMsMax: 1 };
    for (const key of ["a", "b"])
      await transfer((signal) => store.putStream(key, uploadOf(bytesOf("value")), { signal }), { limits });
    const checksum = Buffer.from(uploadOf(bytesOf("value")).sha256, "hex").toString("base64");
    expect(requests.map(({ headers }) => headers["x-amz-checksum-sha256"])).toEqual([undefined, checksum, checksum]);
  });

  test("end when the server is silent", async () => {
    const { store } = await scripted([silence], { silenceMsMax: 50 });
    const failure = error("unreachable", "silent for 0.05 s");
    await expect(store.putStream("k", uploadOf(bytesOf("value")))).rejects.toMatchObject(failure);
    await expect(store.getStream("k")).rejects.toMatchObject(failure);
  });

  test("a download that is cut off ends with an error of the store", async () => {
    const half: Script = (response) => response.writeHead(200, { "content-length": 4 }).write("ha");
    const { store, server } = await scripted([half]);
    const found = await store.getStream("k");
    server.closeAllConnections();
    await expect(found && buffer(found.chunks)).rejects.toMatchObject(error("unreachable", "Cannot read k"));
  });
});
