/**
 * A worker with default options: `node heartbeat-worker.ts <endpoint,…> <process> [lease]`. Its step prints `begun`, and then does
 * what the input says.
 */
import { once } from "node:events";
import { createClient } from "slct/client";
import { workflow, worker } from "slct/sdk";

const [endpoints = "", name = "", lease] = process.argv.slice(2);
const job = workflow(name, { version: 1 }, (p, action: "SIGKILL" | "SIGSTOP" | "block" | "wait" | "end") =>
  p.step("work", async () => {
    console.log("begun");
    if (action === "block") Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 8000);
    else if (action === "wait") await once(process.stdin, "data");
    else if (action !== "end") process.kill(process.pid, action);
    return "first worker";
  }),
);
const client = createClient({ endpoints: endpoints.split(","), random: () => 0 });
worker({ workflows: [job], client, stopOn: ["SIGTERM"], ...(lease && { lease: Number(lease) }) });
