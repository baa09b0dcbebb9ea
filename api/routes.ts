/**
 * All routes of the API. The files of routes/ have one row for each.
 */
import { batchRoutes } from "./routes/batches.js";
import { channelRoutes } from "./routes/channels.js";
import { clusterRoutes } from "./routes/cluster.js";
import { inspectionRoutes } from "./routes/inspection.js";
import { routesOf, type Route, type Rows } from "./routes/route.js";
import { runRoutes } from "./routes/runs.js";
import { stateRoutes } from "./routes/states.js";
import { workerRoutes } from "./routes/workers.js";

/** In the order of the manual. */
export const rows: Rows = {
  ...runRoutes,
  ...workerRoutes,
  ...stateRoutes,
  ...batchRoutes,
  ...channelRoutes,
  ...inspectionRoutes,
  ...clusterRoutes,
};

/** In the order in which they are tried: `/state/poll` comes before `/state/:id`. */
export const routes: readonly Route[] = routesOf(rows).sort(
  (a, b) => Number(a.path.includes(":")) - Number(b.path.includes(":")),
);
