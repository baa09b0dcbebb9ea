/**
 * The workflow of the example in docs/sdk/activities.md: it calls an activity that worker.py serves, and waits for the
 * approval that web.py sends. Run `npm start`, then `node examples/invoices/workflow.ts [endpoint…]`.
 */
import { activity, typed, worker, workflow } from "slct/sdk";

type Page = { name: string; text: string };
type Scan = { total: string; lines: number };

const scan = activity<Page, Scan>("ocr", "scan", { timeout: "1m" });

const invoice = workflow(
  "invoice",
  { version: 1, signals: { approve: typed<{ by: string }>() } },
  async (p, page: Page) => {
    const { total } = await p.call(scan, page);
    const first = await p.select({ approved: p.inbox("approve"), late: p.after("3 days") });
    if (first.tag === "late") return "nobody approved";
    return p.step("pay", () => `paid ${total} EUR, approved by ${first.value.by}`);
  },
);

const given = process.argv.slice(2);
const endpoints = given.length > 0 ? given : [8081, 8082, 8083].map((port) => `http://127.0.0.1:${port}`);
console.log("The worker for invoice runs until Ctrl-C.");
await worker({ workflows: [invoice], endpoints }).stopped;
