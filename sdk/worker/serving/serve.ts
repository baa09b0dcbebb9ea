/**
 * A handler for web `Request`s that executes runs when the service calls it.
 *
 * The handler stores results through the API, as a worker does, and responds with 204.
 */
import type { StateOut } from "../../../protocol/http/responses.ts";
import type { Client } from "../../client.ts";
import type { Clock } from "../../client/clock.ts";
import { durationMs, type Duration } from "../../values/duration.ts";
import { isSlctError, SlctError } from "../../values/errors.ts";
import { Namespace } from "../../client/namespace.ts";
import { callable, duration, flag, listOf, text, type KindsOf } from "../../values/options.ts";
import type { Settings } from "../../session/types.ts";
import { clientOf, type Connection } from "../connection.ts";
import { Driver } from "../driver.ts";
import { runtimeKinds, checkWorkerOptions } from "../options.ts";
import { serviceOf } from "../requests.ts";
import { Runtime, type RuntimeOptions } from "../runtime.ts";
import { moveWaitingOffers } from "../delivery/waiting-offers.ts";
import { verifier } from "./webhook.ts";
import type * as web from "../../values/web.ts";

/** What to run for calls of the service, and which calls to accept. */
export interface ServeOptions extends RuntimeOptions, Connection {
  /**
   * The `--callback-secrets` of the nodes, `whsec_…`. A call gets 401 without a valid signature, or if it is older than
   * five minutes. While you rotate a secret, give both.
   */
  readonly secrets?: readonly string[];
  /**
   * Accepts calls without a signature. Use it only in a private network, or if something else checks the calls. Default
   * false.
   */
  readonly unsigned?: boolean;
  /**
   * If the work takes longer, the handler responds with 202 and continues. It must be shorter than the
   * timeout of the nodes for callbacks. Default 8 s.
   */
  readonly respondWithin?: Duration;
  /**
   * Gets the work that continues after a 202. On an edge platform, pass its `waitUntil`, so that it does not end this
   * work.
   */
  readonly waitUntil?: (work: Promise<void>) => void;
}

/** Responds to a web `Request`, and never rejects. For `node:http` and express use {@link nodeHandler}. */
export type Handler = (request: web.Request) => Promise<web.Response>;

const serveKinds: KindsOf<ServeOptions> = {
  ...runtimeKinds,
  secrets: listOf("secrets", text),
  unsigned: flag,
  respondWithin: duration,
  waitUntil: callable,
};

const defaultWithin = "8s";
const declareMsMax = 1000;
const lackAdvice =
  ". No worker that polls gets this run, because it has a callback, which children and activities inherit. Add its code to the `workflows` or `activities` of `serve`";
/** Each call has a session of its own: on edge platforms, timers and requests end with the call that began them. */
const settings: Settings = {
  names: [],
  concurrency: 1,
  hasOwnName: false,
  probeEveryMs: Infinity,
  lingerMs: 0,
  graceMs: Infinity,
  drainMs: 0,
  lastWaitMs: 0,
  newsAfterMs: 1000,
  // This is the service's default lease for a call.
  leaseMs: 30_000,
};
/** The largest body that is accepted. The service sends at most 4 MiB, and what JSON adds to that. */
const bodyLengthMax = 8 * 1024 * 1024;

/**
 * Makes a web handler that executes runs when the service calls it, for platforms that cannot poll.
 * @throws TypeError without endpoints or a client; SlctError `bad_request` without secrets, unless `unsigned` is set
 * @see docs/sdk/workers.md#called-by-the-service-typescript
 */
export function serve(options: ServeOptions): Handler {
  checkWorkerOptions("serve", options, serveKinds);
  const { secrets = [], unsigned = false, respondWithin = defaultWithin } = options;
  if (secrets.length === 0 && !unsigned) {
    throw new SlctError("bad_request", "serve needs the secrets of the service, or `unsigned: true`");
  }
  const client = clientOf("serve", options);
  const space = new Namespace(client.namespace);
  const runtime = new Runtime(options, options.name, lackAdvice);
  const verify = unsigned ? undefined : verifier(secrets);

  let isDeclared = false;
  /**
   * Declares the definitions within a call, because nothing outlives a call on edge platforms. If that fails, the next
   * call repeats it.
   */
  const declare = async () => {
    const isStored = await runtime.declarations.declare(client, { timeoutMs: declareMsMax }).then(
      () => true,
      () => false,
    );
    // Code without options only asks whether an operator has stopped a limit that it has had before.
    isDeclared = isStored || !runtime.declarations.hasOptions;
  };

  let hasMoved = false;
  /** A call that fails to wake the waiting runs of older versions leaves that to the next call. */
  const moveOnce = async () => {
    if (hasMoved) return;
    hasMoved = true;
    hasMoved = await moveWaitingOffers(runtime, client, new AbortController().signal).then(
      () => true,
      () => false,
    );
  };

  const execute = executorOf(runtime, client);

  return async (request) => {
    if (request.method !== "POST") return new Response(null, { status: 405, headers: { allow: "POST" } });
    try {
      const body = await request.text();
      if (body.length > bodyLengthMax) return new Response(null, { status: 413 });
      await verify?.(request.headers, body, runtime.clock.now());
      const called = JSON.parse(body) as StateOut;
      if (!space.has(String(called.ID))) return new Response("a state of another namespace", { status: 400 });
      const state = space.local(called);
      if (!isDeclared) await declare();
      const withinMs = durationMs(respondWithin);
      const work = Promise.all([execute(state), moveOnce()]).then(() => undefined);
      if (await within(withinMs, runtime.clock, work)) return new Response(null, { status: 204 });
      options.waitUntil?.(work);
      return new Response(null, { status: 202 });
    } catch (error) {
      return refusal(error, runtime);
    }
  };
}

/**
 * Makes the function that executes the run of a call. After an outage, the service calls again for a run whose results
 * an earlier call still keeps. That call then continues with the new lease, so that its steps are not repeated.
 */
function executorOf(runtime: Runtime, client: Client): (state: StateOut) => Promise<void> {
  const drivers = new Map<string, Driver>();
  return async (state) => {
    const earlier = drivers.get(state.ID);
    const driver = earlier?.keepsResults(state.ID)
      ? earlier
      : new Driver(settings, runtime, serviceOf(client, settings.leaseMs), client);
    drivers.set(state.ID, driver);
    driver.step({ kind: "called", state });
    await driver.stopped;
    if (drivers.get(state.ID) === driver) drivers.delete(state.ID);
  };
}

/** Whether `work` ends in time. */
function within(ms: number, clock: Clock, work: Promise<void>): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const cancel = clock.after(ms, () => resolve(false));
    work.then(() => resolve(true), reject).finally(cancel);
  });
}

/** The response to a call that has failed before its run began. */
function refusal(error: unknown, { reports }: Runtime): Response {
  let status = error instanceof SyntaxError ? 400 : 500;
  if (isSlctError(error, "unauthorized")) status = 401;
  // The message of a SyntaxError is not passed on, because it quotes a part of the body.
  const message = status === 400 ? "not a state" : (error as Error).message;
  reports.refused("a call is refused", message);
  return new Response(message, { status });
}
