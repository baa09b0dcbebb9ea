/**
 * All routes of the API, in the order in which they are tried. Their descriptions: openapi/routes.ts.
 */
import { actions } from "../runs/requests/bulk.js";
import { readBackup } from "./handlers/backup.js";
import { runLines } from "./handlers/batch-lines.js";
import { runBatch } from "./handlers/batch.js";
import { closeChan, dropChan, dropChans, getBuffer, getChan, listChans, makeChan } from "./handlers/channel.js";
import { deleteDefinition, getDefinitions, putDefinition } from "./handlers/definitions.js";
import { readEvents } from "./handlers/events.js";
import type { Right } from "./access/access.js";
import type { Exchange, Handler, Reply } from "./exchange.js";
import { getToken, inspect } from "./handlers/inspection.js";
import { listLeases, lockState, pauseState, pollStates, takeWorkerHeartbeat, unlockState } from "./handlers/lease.js";
import { addMember, moveMember, removeMember, transferLeadership } from "./handlers/members.js";
import { getCluster, getHealth, getMetrics, getOpenapi, getReady } from "./handlers/operations.js";
import { receiveValue, selectCases, sendValue } from "./handlers/plain.js";
import { refuseReplacedPromise } from "./handlers/promises.js";
import { resumeState, resumeStates } from "./handlers/resume.js";
import { getRun } from "./handlers/run-wait.js";
import { askRun, cancelRun, changeByFilter, forkRun, getRuns, getTimeline, putRun, resetRun } from "./handlers/runs.js";
import {
  previewForkOfRun,
  resumePausedRun,
  retryRun,
  settleStep,
  tellRun,
  terminateRun,
  type RunHandler,
} from "./handlers/runs.js";
import { listStates } from "./handlers/search.js";
import { openSession, postToSession } from "./handlers/sessions.js";
import { forStart } from "./handlers/start-only.js";
import { deleteState, getJournal, getState, patchState, putState } from "./handlers/state.js";
import { readStream } from "./handlers/streams.js";
import { getValue, getValueStore, putValue, sweepValues } from "./handlers/values.js";
import type { InnerRoutes } from "./inner.js";
import { beatTask, completeTask, failTask, pollQueue, releaseTask } from "./handlers/tasks.js";
import { parameters } from "./openapi/parameters.js";
import { routeDocs } from "./openapi/routes.js";
import { withStateApi } from "./runs/state-api.js";

export type Method = "GET" | "PUT" | "POST" | "PATCH" | "DELETE";

export interface Route {
  readonly path: string;
  readonly right: Right;
  readonly methods: Readonly<Partial<Record<Method, Handler>>>;
  /** Methods for which the next matching route is tried. `/state/:id` then says that `poll` is not a valid ID. */
  readonly leftToNextRoute?: readonly Method[];
  /** A GET of this route returns locks. So it needs the right to write, and the route has no HEAD. */
  readonly unsafeGet?: boolean;
}

export const routes: readonly Route[] = [
  {
    path: "/state/poll",
    right: "names",
    methods: { GET: pollStates },
    leftToNextRoute: ["PUT", "PATCH", "DELETE"],
    unsafeGet: true,
  },
  {
    path: "/state/resume",
    right: "names",
    methods: { POST: resumeStates },
    leftToNextRoute: ["GET", "PUT", "PATCH", "DELETE"],
  },
  {
    path: "/state/:id",
    right: "names",
    methods: { GET: getState, PUT: putState, PATCH: patchState, DELETE: deleteState },
  },
  { path: "/state/:id/journal", right: "names", methods: { GET: getJournal } },
  { path: "/channel/:chan/send", right: "names", methods: { POST: sendValue } },
  { path: "/channel/:chan/recv", right: "names", methods: { POST: receiveValue } },
  { path: "/select", right: "names", methods: { POST: selectCases } },
  { path: "/state/:id/lock", right: "names", methods: { POST: lockState, DELETE: unlockState } },
  { path: "/leases", right: "names", methods: { GET: listLeases }, unsafeGet: true },
  { path: "/pulse", right: "heartbeat", methods: { POST: takeWorkerHeartbeat } },
  { path: "/state", right: "names", methods: { GET: listStates } },
  { path: "/state/:id/pause", right: "names", methods: { PUT: pauseState } },
  { path: "/state/:id/resume", right: "names", methods: { PUT: resumeState } },
  { path: "/channel", right: "names", methods: { GET: listChans, DELETE: dropChans } },
  { path: "/channel/:chan", right: "names", methods: { GET: getChan, PUT: makeChan, DELETE: dropChan } },
  { path: "/channel/:chan/buffer", right: "names", methods: { GET: getBuffer } },
  { path: "/channel/:chan/close", right: "names", methods: { POST: closeChecked } },
  { path: "/batch", right: "token", methods: { POST: (exchange) => runBatch(exchange, changes) } },
  { path: "/batch/lines", right: "token", methods: { POST: (exchange) => runLines(exchange, inLines) } },
  { path: "/run", right: "names", methods: { GET: overStates(getRuns) } },
  ...actions.map((action): Route => ({
    path: `/run/${action}`,
    right: "names",
    methods: { POST: overStates(changeByFilter(action)) },
  })),
  {
    path: "/run/:id",
    right: "names",
    methods: { GET: overStates(getRun), PUT: (exchange) => withStateApi(forStart(exchange), ofStates, putRun) },
  },
  { path: "/run/:id/timeline", right: "names", methods: { GET: overStates(getTimeline) } },
  { path: "/run/:id/stream/:name", right: "names", methods: { GET: overStates(readStream) } },
  { path: "/run/:id/tell", right: "names", methods: { POST: overStates(tellRun) } },
  { path: "/run/:id/ask", right: "names", methods: { POST: overStates(askRun) } },
  { path: "/run/:id/cancel", right: "names", methods: { POST: overStates(cancelRun) } },
  { path: "/run/:id/terminate", right: "names", methods: { POST: overStates(terminateRun) } },
  { path: "/run/:id/retry", right: "names", methods: { POST: overStates(retryRun) } },
  { path: "/run/:id/reset", right: "names", methods: { POST: overStates(resetRun) } },
  { path: "/run/:id/settle", right: "names", methods: { POST: overStates(settleStep) } },
  { path: "/run/:id/resume", right: "names", methods: { POST: overStates(resumePausedRun) } },
  { path: "/run/:id/fork", right: "names", methods: { POST: overStates(forkRun) } },
  { path: "/run/:id/fork/preview", right: "names", methods: { POST: overStates(previewForkOfRun) } },
  {
    path: "/definition/:type",
    right: "names",
    methods: { GET: overStates(getDefinitions), PUT: overStates(putDefinition), DELETE: overStates(deleteDefinition) },
  },
  { path: "/queue/:queue/poll", right: "names", methods: { GET: overStates(pollQueue) }, unsafeGet: true },
  { path: "/run/:id/heartbeat", right: "names", methods: { POST: overStates(beatTask) } },
  { path: "/run/:id/complete", right: "names", methods: { POST: overStates(completeTask) } },
  { path: "/run/:id/fail", right: "names", methods: { POST: overStates(failTask) } },
  { path: "/run/:id/release", right: "names", methods: { POST: overStates(releaseTask) } },
  { path: "/session", right: "token", methods: { POST: openSession } },
  { path: "/session/:id", right: "heartbeat", methods: { POST: postToSession } },
  { path: "/value", right: "token", methods: { GET: getValueStore } },
  { path: "/value/sweep", right: "admin", methods: { POST: sweepValues } },
  { path: "/value/:key", right: "token", methods: { GET: getValue, PUT: putValue } },
  { path: "/events", right: "names", methods: { GET: readEvents } },
  { path: "/state/:id/why", right: "names", methods: { GET: inspect("why") } },
  { path: "/state/:id/history", right: "names", methods: { GET: inspect("history") } },
  { path: "/channel/:chan/traffic", right: "names", methods: { GET: inspect("traffic") } },
  { path: "/channel/:chan/waiters", right: "names", methods: { GET: inspect("waiters") } },
  { path: "/channel/:chan/values", right: "names", methods: { GET: inspect("values") } },
  { path: "/findings", right: "names", methods: { GET: inspect("findings") } },
  { path: "/waits", right: "names", methods: { GET: inspect("groups") } },
  { path: "/limits", right: "names", methods: { GET: inspect("limits") } },
  { path: "/timers", right: "names", methods: { GET: inspect("timers") } },
  { path: "/workers", right: "names", methods: { GET: inspect("workers") } },
  { path: "/queues", right: "names", methods: { GET: inspect("queues") } },
  { path: "/token", right: "token", methods: { GET: getToken } },
  { path: "/cluster", right: "admin", methods: { GET: getCluster } },
  { path: "/cluster/members", right: "admin", methods: { POST: addMember } },
  { path: "/cluster/members/:node", right: "admin", methods: { PUT: moveMember, DELETE: removeMember } },
  { path: "/cluster/transfer", right: "admin", methods: { POST: transferLeadership } },
  { path: "/cluster/backup", right: "admin", methods: { GET: readBackup } },
  { path: "/healthz", right: "open", methods: { GET: getHealth } },
  { path: "/readyz", right: "open", methods: { GET: getReady } },
  { path: "/metrics", right: "metrics", methods: { GET: getMetrics } },
  { path: "/openapi.json", right: "token", methods: { GET: getOpenapi } },
];

/** What a route for runs can ask for. */
const ofStates: InnerRoutes = new Map(
  routes
    .filter(({ path }) => /^\/(state|channel)(\/:|$)|^\/(select|state\/poll)$/.test(path))
    .flatMap((route) =>
      (Object.entries(route.methods) as [Method, Handler][]).map(
        ([method, handler]) =>
          [`${method} ${route.path}`, { handler, parameters: parametersOf(route, method) }] as const,
      ),
    ),
);

/** What a batch can have: the changes of one state or channel, and a select. */
const changes: InnerRoutes = new Map([...ofStates].filter(([name]) => !/^GET |\/channel$/.test(name)));

/** A batch that responds in lines can also read. */
const inLines: InnerRoutes = new Map(
  [...ofStates].filter(([name]) => changes.has(name) || name === "GET /state/:id" || name === "GET /channel"),
);

/** An upgraded connection can also poll, because its end withdraws its one request. */
export const whenUpgraded: InnerRoutes = new Map(
  [...ofStates].filter(([name]) => inLines.has(name) || name === "GET /state/poll"),
);

async function closeChecked(exchange: Exchange): Promise<Reply> {
  await refuseReplacedPromise(exchange, ofStates);
  return closeChan(exchange);
}

function overStates(handler: RunHandler): Handler {
  return (exchange) => withStateApi(exchange, ofStates, handler);
}

/** The names that the query of a route may have: those of its description. */
export function parametersOf({ path }: Route, method: Method): ReadonlySet<string> {
  const described = routeDocs[`${method} ${path.replace(/:(\w+)/g, "{$1}")}`];
  const given = (described?.parameters ?? []).map((name) => parameters[name]);
  return new Set(given.filter((parameter) => parameter.in === "query").map(({ name }) => name));
}
