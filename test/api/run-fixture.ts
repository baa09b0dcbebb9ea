/**
 * The routes for runs of the test cluster, as a program without the SDK uses them. Each response is held against its schema, and
 * searched for what no response may show.
 */
import { Ajv } from "ajv";
import { expect } from "vitest";
import { openapi } from "../../api/contract.ts";
import type { ProblemOut } from "../../protocol/http/responses.ts";
import type { FindingsOut } from "../../protocol/http/inspection.ts";
import type { RetryOut, RunOut, RunsChangedOut, RunsOut, TimelineOut } from "../../protocol/http/runs.ts";
import { cluster } from "../sdk/cluster-fixture.ts";

type Body = Partial<RunOut & RunsOut & TimelineOut & RetryOut & RunsChangedOut & FindingsOut & ProblemOut>;

export interface Responded {
  readonly status: number;
  readonly headers: Headers;
  readonly body: Body;
}

const ajv = new Ajv({ strict: false, validateFormats: false });
// No response has a member that is not documented. Errors may.
const close = (name: string, value: { readonly properties?: object } | null) =>
  value?.properties && name !== "Problem" ? { ...value, additionalProperties: false } : value;
const document = JSON.parse(JSON.stringify(openapi), close) as { readonly paths: object };
ajv.addSchema({ ...document, $id: "slct" });

/**
 * @param request method and path, such as `POST /run/shop:order%2F1/cancel`
 * @param body a text is sent as it is
 */
export async function ask(request: string, body?: object | string, init: RequestInit = {}): Promise<Responded> {
  const [method = "", path = ""] = request.split(" ");
  const response = await cluster.fetch(`http://memory${path}`, {
    ...init,
    method,
    headers: { authorization: "Bearer slct_test", "content-type": "application/json", ...(init.headers as object) },
    ...(body !== undefined && { body: typeof body === "string" ? body : JSON.stringify(body) }),
  });
  const { status, headers } = response;
  const text = await response.text();
  expect(text).not.toMatch(path.startsWith("/queue/") ? /"seed"/ : /"(seed|lock)"/i);
  const [bare = ""] = path.split("?");
  const route =
    bare in document.paths
      ? bare
      : bare
          .replace(/^\/run\/[^/]+/, "/run/{id}")
          .replace(/\/stream\/[^/]+$/, "/stream/{name}")
          .replace(/^\/definition\/[^/]+/, "/definition/{type}")
          .replace(/^\/queue\/[^/]+/, "/queue/{queue}");
  if (route in document.paths && status !== 403) {
    const type = response.ok ? "application/json" : "application/problem+json";
    const parts = ["paths", route, method.toLowerCase(), "responses", String(status), "content", type, "schema"];
    const validate = ajv.getSchema(
      `slct#/${parts.map((one) => encodeURIComponent(one.replaceAll("/", "~1"))).join("/")}`,
    );
    expect([validate?.(JSON.parse(text)), validate?.errors], text).toEqual([true, null]);
  }
  return { status, headers, body: JSON.parse(text) as Body };
}

/** The path of a run in the namespace of the tests. */
export const run = (id: string): string => `/run/shop:${encodeURIComponent(id)}`;

/** As {@link ask}, and lets the workers do what follows. */
export async function change(...request: Parameters<typeof ask>): Promise<Responded> {
  const responded = await ask(...request);
  await cluster.untilQuiescent();
  return responded;
}
