/**
 * The generated reference of the SDK. test/check/reference.test.ts compares it with docs/reference/, or writes it there.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { clientPage } from "./client-page.ts";
import { Declarations } from "./declarations.ts";
import { errorsPage } from "./errors-page.ts";
import { modules, modulesPage } from "./modules-page.ts";
import { withSessionsSchema } from "./sessions-schema.ts";
import { workerPage } from "./worker-page.ts";
import { workflowsPage } from "./workflows-page.ts";

/** The text of each page, by its path from `root`. */
export function referencePages(root: string): Readonly<Record<string, string>> {
  const declarations = new Declarations(root, ["sdk/client.ts", "sdk/sdk.ts", ...modules.map(({ file }) => file)]);
  return {
    "docs/reference/client.md": clientPage(declarations),
    "docs/reference/workflows.md": workflowsPage(declarations),
    "docs/reference/worker.md": workerPage(declarations),
    "docs/reference/modules.md": modulesPage(declarations),
    "docs/reference/errors.md": errorsPage(declarations),
    "docs/api/sessions.md": withSessionsSchema(readFileSync(join(root, "docs/api/sessions.md"), "utf8")),
  };
}
