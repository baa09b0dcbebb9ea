/**
 * Generates api/openapi.json (OpenAPI 3.1) from the rows of the routes and the types of api/contract.ts. test/check/openapi.test.ts runs it.
 */
import { problems } from "../../../api/error-table.ts";
import { rows } from "../../../api/routes.ts";
import { index, parameters } from "../../../api/routes/parameters.ts";
import type { Row } from "../../../api/routes/route.ts";
import type { ErrorCode } from "../../../protocol/errors.ts";
import { present } from "../../../protocol/frozen/present.ts";
import { commonRules } from "./common-rules.ts";
import { examples } from "./examples.ts";
import { generateSchemas } from "./schemas.ts";

/** The tag of a route, by the first part of its path. */
const tags: Readonly<Record<string, string>> = {
  run: "Runs",
  state: "States",
  leases: "States",
  pulse: "States",
  batch: "States",
  channel: "Channels",
  select: "Channels",
  events: "Events",
  queue: "Runs",
  definition: "Runs",
  session: "Runs",
  value: "Runs",
  limit: "Runs",
  limits: "Runs",
  findings: "Inspection",
  waits: "Inspection",
  timers: "Inspection",
  workers: "Inspection",
  queues: "Inspection",
  token: "Inspection",
  namespaces: "Inspection",
  "sign-in": "Inspection",
  hold: "Cluster",
  release: "Cluster",
  cluster: "Cluster",
  healthz: "Monitoring",
  readyz: "Monitoring",
  metrics: "Monitoring",
  "openapi.json": "Monitoring",
};

/** Errors that every route can have. */
const everywhere: readonly ErrorCode[] = ["bad_request", "too_large", "overloaded", "no_leader", "timeout", "internal"];

export function openapiDocument(): object {
  const paths: Record<string, Record<string, object>> = {};
  for (const [route, doc] of Object.entries(rows)) {
    const [method = "", path = ""] = route.split(" ");
    (paths[path] ??= {})[method.toLowerCase()] = operation(method, path, doc);
  }
  return {
    openapi: "3.1.0",
    info: {
      title: "slct",
      version: "1",
      description:
        "Durable workflows on one primitive, select. Any node serves any request. Times in responses are unix milliseconds. " +
        "To get the next page of a list, pass its Cursor as cursor. It is null on the last page.\n\n" +
        commonRules.join("\n"),
      license: { name: "Apache-2.0", identifier: "Apache-2.0" },
    },
    servers: [{ url: "/", description: "The node that serves this document. You can use any other node too." }],
    // The document declares no security scheme.
    security: [],
    tags: [...new Set(Object.values(tags))].map((name) => ({ name })),
    paths,
    components: { schemas: generateSchemas(), parameters },
  };
}

function operation(method: string, path: string, doc: Row): object {
  const given = (doc.parameters ?? []).map((name) => ({ $ref: `#/components/parameters/${name}` }));
  return {
    operationId: `${method.toLowerCase()}${path.replace(/[{}]/g, "").replace(/[/.](\w)/g, (_, c: string) => c.toUpperCase())}`,
    summary: doc.summary,
    ...present({ description: doc.description?.join("\n") }),
    tags: [tagOf(path)],
    ...present({ parameters: given.length > 0 ? given : undefined, requestBody: requestBodyOf(doc) }),
    responses: {
      ...successResponses(doc),
      ...errorResponses([...(doc.errors ?? []), ...pathErrors(path), ...everywhere]),
    },
  };
}

function requestBodyOf({ body, bodyRequired, takesBytes }: Row): object | undefined {
  if (takesBytes) return { required: true, content: content(bytesType, "ValueBytes") };
  if (body === undefined) return undefined;
  return { required: bodyRequired === true, content: content("application/json", body, examples[body]) };
}

export function tagOf(path: string): string {
  const tag = tags[path.split("/")[1] ?? ""];
  if (tag === undefined) throw new Error(`${path} has no tag`);
  return tag;
}

function pathErrors(path: string): ErrorCode[] {
  return path.includes("{") ? ["bad_id"] : [];
}

const bytesType = "application/octet-stream";

/** The media types of the responses that are not JSON. */
const mediaTypes: Readonly<Record<string, string>> = {
  MetricsText: "text/plain",
  BatchLines: "application/x-ndjson",
  SessionLines: "application/x-ndjson",
  EventStream: "text/event-stream",
  StreamEvents: "text/event-stream",
  Archive: bytesType,
  ValueBytes: bytesType,
};

const freshness = { description: "The response is at least as fresh as this log index.", schema: index };
const clusterVersion = {
  description: "The cluster version, which decides what features the cluster has.",
  schema: index,
};
const restore = {
  description: "Only a restored cluster sends it. If it changes, drop all that you remember of the cluster.",
  schema: { type: "string" },
};
const version = { description: 'The version of the state in quotes, such as "12".', schema: { type: "string" } };

function successResponses(doc: Row): Record<string, object> {
  const headers = {
    "Slct-Index": freshness,
    "Slct-Cluster-Version": clusterVersion,
    "Slct-Restore": restore,
    ...(doc.tagged && { ETag: version }),
  };
  const given = Object.entries(doc.responses).map(([status, name]): [string, object] => {
    const names = typeof name === "string" ? [name] : name;
    const contents = names.map((one) => content(mediaTypes[one] ?? "application/json", one));
    return [status, { description: names.join(" or "), headers, content: Object.assign({}, ...contents) as object }];
  });
  const unchanged = { description: "It still has the version of If-None-Match.", headers };
  if (doc.parameters?.includes("IfNoneMatch")) given.push(["304", unchanged]);
  if (doc.parameters?.includes("LastValueId"))
    given.push(["204", { description: "Last-Event-ID is that of the event end.", headers }]);
  if (doc.noContent !== undefined) given.push(["204", { description: doc.noContent, headers }]);
  return Object.fromEntries(given);
}

/** One entry per status, with the codes that share it. */
function errorResponses(codes: readonly ErrorCode[]): Record<string, object> {
  const byStatus = new Map<number, Set<ErrorCode>>();
  for (const code of codes) {
    const { status } = problems[code];
    byStatus.set(status, (byStatus.get(status) ?? new Set()).add(code));
  }
  return Object.fromEntries(
    [...byStatus].map(([status, some]) => [
      status,
      { description: [...some].join(", "), content: content("application/problem+json", "Problem") },
    ]),
  );
}

function content(type: string, schema: string, example?: object): object {
  return { [type]: { schema: { $ref: `#/components/schemas/${schema}` }, ...(example && { example }) } };
}
