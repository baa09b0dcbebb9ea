/**
 * The build during an installation. For a git URL npm builds in its cache, and this skips the type check, which takes
 * most of the time. A checkout gets the full build, or its first `npm start` would have to make up for it.
 */
import { execSync } from "node:child_process";
import { chmodSync } from "node:fs";

const isGitInstall = import.meta.url.includes("/_cacache/");
execSync(isGitInstall ? "tsc -b --noCheck" : "tsc -b", { stdio: "inherit" });
// npx does this only the first time in a folder, so a new clone at the same place could not run `npx slct`.
chmodSync("dist/src/main.js", 0o755);
await import("../console/build.mjs");
