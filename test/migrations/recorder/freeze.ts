/**
 * Writes test/migrations/previous.tar.gz from a built checkout of the latest release:
 *
 *     node test/migrations/recorder/freeze.ts ../released [LIBRARY…]
 *
 * The archive has the node, the command, the SDK and the Python package. They use the libraries of the project, so name
 * each library that the project no longer has.
 */
import { execFileSync } from "node:child_process";
import { previousArchive } from "../../../tools/previous-release.ts";

const [checkout = "", ...libraries] = process.argv.slice(2);
const built = ["api", "cluster", "login", "migrations", "protocol", "raft", "runs", "sdk", "select", "src"];
const files = [
  ...["package.json", "python/slct", "python/slct_command.py"],
  ...built.map((folder) => `dist/${folder}`),
  ...libraries.map((name) => `node_modules/${name}`),
];
const excluded = ["*.map", "*.d.ts", "__pycache__"].map((pattern) => `--exclude=${pattern}`);
execFileSync("tar", ["-czf", previousArchive, ...excluded, "-C", checkout, ...files]);
