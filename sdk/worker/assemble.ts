/**
 * Puts the parts of a worker that polls together. It sends no poll before its driver gets `start`.
 */
import type { Client } from "../client.ts";
import type { Settings } from "../session/types.ts";
import { startDeclaring, type Declaring } from "./declarations.ts";
import { Driver, type DriverHooks } from "./driver.ts";
import { startMoving } from "./delivery/waiting-offers.ts";
import type { WorkerOptions } from "./options.ts";
import { serviceOf, type SessionRequests } from "./requests.ts";
import { Runtime, type RuntimeOptions } from "./runtime.ts";

export interface Identity extends Pick<Settings, "hasOwnName"> {
  /** The name under which the worker holds runs. Default: the name of the client. */
  readonly worker: string | undefined;
}

interface Assembly {
  readonly client: Client;
  readonly settings: Omit<Settings, "names" | "hasOwnName">;
  /** Called when the definitions are known to be right. */
  readonly identify: (runtime: Runtime) => Identity;
  readonly hooks?: DriverHooks;
  /** Wraps the requests of the worker. */
  readonly around?: (send: SessionRequests) => SessionRequests;
}

export interface WorkerParts {
  readonly runtime: Runtime;
  readonly driver: Driver;
  readonly declaring: Declaring;
}

export function assemble(
  options: Omit<WorkerOptions, "name"> & { readonly name: string | undefined },
  { client, settings, identify, hooks, around = (send) => send }: Assembly,
): WorkerParts {
  const onLate: RuntimeOptions["onLate"] = (id, error) => driver.step({ kind: "broken", id, error });
  const runtime = new Runtime({ onLate, ...options }, options.name);
  const { worker, hasOwnName } = identify(runtime);
  const serves = runtime.registry.serves((options.activities ?? []).map(({ activity }) => activity));
  const send = around(serviceOf(client, settings.leaseMs, { worker, serves }));
  const declaring = startDeclaring(runtime, client, worker);
  const stopMoving = startMoving(runtime, client);
  const service: SessionRequests = (call, given) => {
    declaring.heard();
    return send(call, given);
  };
  const own = { names: runtime.registry.names, hasOwnName };
  const driver: Driver = new Driver({ ...settings, ...own }, runtime, service, client, hooks);
  const stop = () => {
    declaring.stop();
    stopMoving();
  };
  return { runtime, driver, declaring: { ...declaring, stop } };
}
