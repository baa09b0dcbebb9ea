/**
 * A worker of examples/cells whose steps fail after their request was applied:
 * `node faulty-worker.ts shop|billing SHOP_URL BILLING_URL [STEP]`. It prints the name of each step that it fails, and
 * kills itself after the first STEP.
 */
import { writeSync } from "node:fs";
import { createClient, worker, type Interceptor } from "slct/sdk";
import { billingWorkflows, shopWorkflows } from "../../../examples/cells/shop.ts";

const [side, shopUrl = "", billingUrl = "", fatalStep] = process.argv.slice(2);
const clientOf = (namespace: string, endpoints: string) =>
  createClient({ endpoints, namespace, token: namespace === side ? namespace : `${side}-to-${namespace}` });
const [shop, billing] = [clientOf("shop", shopUrl), clientOf("billing", billingUrl)];

const faults: Interceptor = {
  async step(step, next) {
    const result = await next();
    if (step.name === fatalStep) process.kill(process.pid, "SIGKILL");
    if (step.name === "print" || step.attempt > 2) return result;
    writeSync(1, `${step.name}\n`);
    step.retryAfter("10ms");
    throw new Error("the response was lost");
  },
};

const workflows = side === "shop" ? shopWorkflows(billing) : billingWorkflows(shop);
worker({ workflows, client: side === "shop" ? shop : billing, interceptors: [faults] });
