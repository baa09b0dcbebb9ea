/**
 * The worker of report.ts as a program of its own, to be killed: `node report-worker.ts ENDPOINT [codec]`.
 */
import { worker } from "slct/sdk";
import { codec, served } from "./report.ts";

const [endpoints = "", encodes] = process.argv.slice(2);
await worker({ ...served, endpoints, lease: "5s", ...(encodes && { codec }) }).stopped;
