/**
 * A worker of the storm, to be killed: `node storm-worker.ts <endpoint,…>`. Prints `ready`.
 */
import { worker } from "slct/sdk";
import * as storm from "../../../tools/chaos/storm-workflows.ts";

const [endpoints = ""] = process.argv.slice(2);
const running = worker({
  workflows: storm.workflows,
  activities: storm.activities,
  endpoints: endpoints.split(","),
  lease: "5s",
  grace: "2s",
  stopOn: ["SIGTERM"],
  warn: (message) => console.error(message),
});
console.log("ready");
await running.stopped;
