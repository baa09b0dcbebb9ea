/**
 * `npm run packages`: writes the packages into dist/packages. `slct` is this folder. `slct-sdk` has only the client and
 * the SDK, from the same build, so that applications do not install the service. wheel/ makes those for Python.
 */
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { projectDir } from "../src/cli/local/project.ts";
import { collectBundle } from "./wheel/bundle.ts";
import { writeWheel } from "./wheel/wheels.ts";

interface Manifest extends Readonly<Record<string, unknown>> {
  readonly version: string;
  readonly dependencies: Readonly<Record<string, string>>;
  readonly exports: Readonly<Record<string, unknown>>;
  readonly typesVersions: { readonly "*": Readonly<Record<string, unknown>> };
}

interface Tarball {
  readonly filename: string;
  readonly files: readonly { readonly path: string }[];
}

const reportBytesMax = 64 * 1024 * 1024;

const readme = `# slct-sdk

The client and the SDK of \`slct\` for applications, without the service.

\`\`\`ts
import { createClient } from "slct-sdk/client";
import { worker, workflow } from "slct-sdk/sdk";
\`\`\`

The package \`slct\` has the same modules as \`slct/client\` and \`slct/sdk\`, besides the service, the test cluster
(\`slct/testing\`) and the manual.
`;

const packages = join(projectDir, "dist/packages");
const application = join(packages, "slct-sdk");

rmSync(packages, { recursive: true, force: true });
mkdirSync(application, { recursive: true });
for (const folder of ["migrations/runs", "protocol", "runs", "sdk"].flatMap((name) => [
  `dist/${name}`,
  `dist/commonjs/${name}`,
]))
  cpSync(join(projectDir, folder), join(application, folder), { recursive: true, filter: needsNoPackage });
for (const file of ["LICENSE", "dist/commonjs/package.json"]) cpSync(join(projectDir, file), join(application, file));
writeFileSync(join(application, "README.md"), readme);
const whole = JSON.parse(readFileSync(join(projectDir, "package.json"), "utf8")) as Manifest;
writeFileSync(join(application, "package.json"), JSON.stringify(manifest(whole), null, 2));

const options = ["--ignore-scripts", "--silent", "--json", "--pack-destination", packages];
const report = execFileSync("npm", ["pack", projectDir, application, ...options], {
  encoding: "utf8",
  maxBuffer: reportBytesMax,
});
const tarballs = Object.values(JSON.parse(report) as Record<string, Tarball>);
for (const { filename } of tarballs) console.log(filename);

console.log(await writeWheel(packages, whole.version));
const bundle = collectBundle(tarballs[0]?.files.map(({ path }) => path) ?? []);
if (typeof bundle === "string") console.error(`The wheel with the node is left out: ${bundle}.`);
else console.log(await writeWheel(packages, whole.version, bundle));

/** Schedules need `croner`. */
function needsNoPackage(path: string): boolean {
  return !relative(projectDir, path).includes("schedules");
}

function manifest({
  version,
  license,
  type,
  engines,
  exports,
  typesVersions,
  dependencies,
  ...rest
}: Manifest): object {
  const modules = ["client", "sdk", "otel", "ai", "ai/chat", "eslint"];
  return {
    name: "slct-sdk",
    version,
    description: "Client and SDK of slct, durable workflows with one primitive",
    license,
    type,
    engines,
    exports: Object.fromEntries(modules.map((name) => [`./${name}`, exports[`./${name}`]])),
    typesVersions: { "*": Object.fromEntries(modules.map((name) => [name, typesVersions["*"][name]])) },
    dependencies: Object.fromEntries(["acorn", "eslint-scope"].map((name) => [name, dependencies[name]])),
    peerDependencies: rest["peerDependencies"],
    peerDependenciesMeta: rest["peerDependenciesMeta"],
  };
}
