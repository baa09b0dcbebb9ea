/** Most of the time of a short program goes into loading its modules, so their number has a bound. */
import { execFile } from "node:child_process";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { builtFile, projectDir } from "../../../src/cli/local/project.ts";

async function filesLoadedBy(specifier: string): Promise<number> {
  const program = `
    import { registerHooks } from "node:module";
    let files = 0;
    registerHooks({ load: (url, context, next) => ((files += url.startsWith("file:")), next(url, context)) });
    await import(${JSON.stringify(specifier)});
    process.stdout.write(String(files));`;
  const options = { cwd: projectDir };
  return Number((await promisify(execFile)(process.execPath, ["--input-type=module", "-e", program], options)).stdout);
}

test("the command loads few files", async () => {
  expect(await filesLoadedBy(pathToFileURL(builtFile("src/cli/main.js")).href)).toBeLessThan(80);
});

test.for(["slct/client", "slct/sdk"])("%s loads few files", async (name) => {
  expect(await filesLoadedBy(name)).toBeLessThan(25);
});
