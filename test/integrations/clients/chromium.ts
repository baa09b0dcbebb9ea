/** Chromium without a window, that reaches nothing but this machine. */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";

export const chromiumPath = spawnSync("sh", ["-c", "command -v chromium"], { encoding: "utf8" }).stdout.trim();

const flags = [
  ...["--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run"],
  ...["--disable-background-networking", "--disable-component-update", "--disable-sync"],
];

export interface Browser {
  readonly hasEnded: boolean;
  close(): Promise<void>;
}

/**
 * Opens a page.
 * @param profile a new directory
 * @param names further names of this machine, with the address of each
 */
export function openPage(url: string, profile: string, names: Readonly<Record<string, string>> = {}): Browser {
  const known = Object.entries(names).map(([name, address]) => `MAP ${name} ${address}`);
  const rules = [
    ...known,
    "MAP * ~NOTFOUND",
    "EXCLUDE 127.0.0.1",
    ...Object.values(names).map((one) => `EXCLUDE ${one}`),
  ];
  const all = [...flags, `--host-resolver-rules=${rules.join(", ")}`, `--user-data-dir=${profile}`, url];
  const child = spawn("chromium", all, { stdio: ["ignore", "ignore", "pipe"] });
  child.stderr.resume();
  // Its child processes can outlive it, and write to the profile. The pipe closes when the last one has ended.
  const ended = once(child, "close");
  return {
    get hasEnded() {
      return child.exitCode !== null;
    },
    close: async () => {
      child.kill();
      await ended;
    },
  };
}
