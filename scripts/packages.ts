/**
 * `npm run packages`: writes the two packages into dist/packages. `slct` is this folder. `slct-sdk` has only the client
 * and the SDK, from the same build, so that applications do not install the service.
 */
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { projectDir } from "../src/cli/local/project.js";

interface Manifest extends Readonly<Record<string, unknown>> {
  readonly dependencies: Readonly<Record<string, string>>;
  readonly exports: Readonly<Record<string, unknown>>;
  readonly typesVersions: { readonly "*": Readonly<Record<string, unknown>> };
}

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
  `commonjs/${name}`,
]))
  cpSync(join(projectDir, folder), join(application, folder), { recursive: true, filter: needsNoPackage });
for (const file of ["LICENSE", "commonjs/package.json"]) cpSync(join(projectDir, file), join(application, file));
writeFileSync(join(application, "README.md"), readme);
const whole = JSON.parse(readFileSync(join(projectDir, "package.json"), "utf8")) as Manifest;
writeFileSync(join(application, "package.json"), JSON.stringify(manifest(whole), null, 2));

// `prepare` would build again.
const options = ["--ignore-scripts", "--silent", "--pack-destination", packages];
execFileSync("npm", ["pack", projectDir, application, ...options], { stdio: "inherit" });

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
