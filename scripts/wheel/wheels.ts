/**
 * Writes the two wheels of the Python package. One has only the SDK. The other also has the node, for this platform.
 *
 * It needs no Python. python/tests/test_wheel.py compares the result with what setuptools makes of pyproject.toml.
 * Source: the specifications "Binary distribution format" and "Core metadata" of packaging.python.org.
 */
import { hash } from "node:crypto";
import { createWriteStream, globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { createZipArchive, ZipEntry } from "node:zlib";
import { projectDir } from "../../src/cli/local/project.ts";
import { filesOf, type Bundle, type WheelFile } from "./bundle.ts";

const pythonDir = join(projectDir, "python");

/** Without `bundle`, it writes the small wheel. @returns the name of the file */
export async function writeWheel(folder: string, version: string, bundle?: Bundle): Promise<string> {
  const info = `slct-${version}.dist-info`;
  const tag = `py3-none-${bundle?.platform ?? "any"}`;
  const licenses = [...filesOf(pythonDir, ["LICENSE"]), ...(bundle?.licenses ?? [])];
  // The small wheel has no script, which would hide the command of the npm package.
  const scripts = bundle ? "\n[console_scripts]\nslct = slct_command:main\n" : "";
  const wheel = `Wheel-Version: 1.0\nGenerator: slct\nRoot-Is-Purelib: ${bundle === undefined}\nTag: ${tag}\n`;
  const files = [
    ...filesOf(pythonDir, globSync(["*.py", "slct/**/*.py", "slct/py.typed"], { cwd: pythonDir })),
    ...below("slct/_node", bundle?.files ?? []),
    ...below(`${info}/licenses`, licenses),
    textFile(`${info}/METADATA`, metadata(version, licenses)),
    textFile(`${info}/WHEEL`, wheel),
    textFile(`${info}/entry_points.txt`, `[pytest11]\npytest_slct = pytest_slct\n${scripts}`),
  ];
  const rows = files.map(({ path, bytes }) => `${path},sha256=${hash("sha256", bytes, "base64url")},${bytes.length}\n`);
  files.push(textFile(`${info}/RECORD`, `${rows.join("")}${info}/RECORD,,\n`));
  const entries = await Promise.all(
    files.map(({ path, bytes, isProgram }) => ZipEntry.create(path, bytes, { mode: isProgram ? 0o755 : 0o644 })),
  );
  const name = `slct-${version}-${tag}.whl`;
  await pipeline(createZipArchive(entries), createWriteStream(join(folder, name)));
  return name;
}

function below(folder: string, files: readonly WheelFile[]): WheelFile[] {
  return files.map((file) => ({ ...file, path: `${folder}/${file.path}` }));
}

function textFile(path: string, text: string): WheelFile {
  return { path, bytes: Buffer.from(text) };
}

function metadata(version: string, licenses: readonly WheelFile[]): string {
  const project = tableOf("project");
  const fields = (name: string, values: readonly string[] = []) => values.map((value) => `${name}: ${value}`);
  const lines = [
    "Metadata-Version: 2.4",
    "Name: slct",
    `Version: ${version}`,
    ...fields("Summary", project.get("description")),
    ...fields("Classifier", project.get("classifiers")),
    ...fields("Requires-Python", project.get("requires-python")),
    ...fields("Requires-Dist", project.get("dependencies")),
    ...[...tableOf("project.optional-dependencies")].flatMap(([extra, needs]) => [
      `Provides-Extra: ${extra}`,
      ...needs.map((need) => `Requires-Dist: ${need}; extra == "${extra}"`),
    ]),
    ...licenses.map(({ path }) => `License-File: ${path}`),
    "Description-Content-Type: text/markdown",
  ];
  return `${lines.join("\n")}\n\n${readFileSync(join(pythonDir, "README.md"), "utf8")}`;
}

/** The strings of each key in a table of pyproject.toml. */
function tableOf(name: string): Map<string, string[]> {
  const tables = readFileSync(join(pythonDir, "pyproject.toml"), "utf8").split(/^\[/m);
  const table = tables.find((one) => one.startsWith(`${name}]`)) ?? "";
  const pairs = table.matchAll(/^([\w-]+) = (".*"|\[[^]*?\])$/gm);
  const stringsIn = (value: string) => [...value.matchAll(/"(.*?)"/g)].map(([, text = ""]) => text);
  return new Map(pairs.map(([, key = "", value = ""]) => [key, stringsIn(value)]));
}
