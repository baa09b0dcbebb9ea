/**
 * All routes of the API. The files of routes/ have one row for each.
 */
import { batchRoutes } from "./routes/batches.ts";
import { channelRoutes } from "./routes/channels.ts";
import { clusterRoutes } from "./routes/cluster.ts";
import { inspectionRoutes } from "./routes/inspection.ts";
import { routesOf, type Route, type Rows } from "./routes/route.ts";
import { runRoutes } from "./routes/runs.ts";
import { stateRoutes } from "./routes/states.ts";
import { workerRoutes } from "./routes/workers.ts";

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
