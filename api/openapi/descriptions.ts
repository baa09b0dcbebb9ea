/**
 * The rules of routes and schemas as Markdown, for /openapi.json and docs/reference/routes.md. Their texts: rules/.
 */
import { channelRules } from "./rules/channels.js";
import { clusterRules } from "./rules/cluster.js";
import { runRules } from "./rules/runs.js";
import { schemaRules } from "./rules/schemas.js";
import { stateRules } from "./rules/states.js";
import { workerRules } from "./rules/workers.js";

type Descriptions = Readonly<Record<string, string>>;

/** The rules of a route that its summary leaves out, by method and path. */
export const routeDescriptions = joined({
  ...runRules,
  ...workerRules,
  ...stateRules,
  ...channelRules,
  ...clusterRules,
});

/** The rules of a schema, by its name in the components. */
export const schemaDescriptions = joined(schemaRules);

function joined(rules: Readonly<Record<string, readonly string[]>>): Descriptions {
  return Object.fromEntries(Object.entries(rules).map(([name, lines]) => [name, lines.join("\n")]));
}
