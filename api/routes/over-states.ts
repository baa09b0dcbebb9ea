/**
 * Lets a route for runs ask the routes for states and channels.
 */
import type { Handler } from "../exchange.js";
import type { RunHandler } from "../handlers/runs.js";
import { withStateApi } from "../runs/state-api.js";
import { channelRoutes } from "./channels.js";
import { inspectionRoutes } from "./inspection.js";
import { innerRoutes } from "./route.js";
import { stateRoutes } from "./states.js";

export const ofStates = innerRoutes({ ...stateRoutes, ...channelRoutes, ...inspectionRoutes });

export function overStates(handler: RunHandler): Handler {
  return (exchange) => withStateApi(exchange, ofStates, handler);
}
