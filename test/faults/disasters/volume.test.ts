/** A restore as on a real machine: root types the command, and the directory is a volume of the service's user. */
import { chmodSync, chownSync, mkdirSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { run } from "../../deploy/files.ts";
import { needs } from "../../needs.ts";
import { program } from "../../e2e/cli/command.ts";
import { Site } from "../../e2e/disasters/site.ts";

const user = 65_534;

/** Runs a node as the user. It keeps the right to read all files, because the project may be in root's home. */
function serveAsUser(site: Site): Promise<unknown> {
  const as = `--reuid ${user} --regid ${user} --clear-groups --inh-caps +dac_read_search --ambient-caps +dac_read_search`;
  const flags = ["--id", "n1", "--cluster-id", "new", "--data-dir", site.data(1), "--callback-slots", "0"];
  return run("setpriv", [...as.split(" "), process.execPath, program, "serve", ...flags], { timeout: 60_000 });
}

test.runIf(needs("root", "setpriv"))(
  "the files go to the owner of the volume, and lost+found stays as it is",
  async () => {
    const site = await Site.open();
    const file = join(site.dir, "backup");
    await site.serve([1], "--members", site.machine(1));
    await site.stop(1);
    await site.ok("backup", "--data-dir", site.data(1), file);
    await site.init("new");
    const volume = site.data(1);
    mkdirSync(join(volume, "lost+found"), { recursive: true, mode: 0o700 });
    chownSync(volume, user, user);
    await site.restore(file, 1);
    const names = readdirSync(volume, { recursive: true, encoding: "utf8" });
    expect(names.filter((name) => statSync(join(volume, name)).uid !== user)).toEqual(["lost+found"]);

    for (const dir of [site.dir, site.path(), site.path("n1")]) chmodSync(dir, 0o755);
    chownSync(join(volume, "log"), 0, 0);
    chownSync(join(volume, "log/process-lock"), 0, 0);
    const stderr: unknown = expect.stringMatching(/log is owned by the user with ID 0, .* ID 65534.*chown -R 65534 /);
    await expect(serveAsUser(site)).rejects.toMatchObject({ code: 78, stderr });
  },
);
