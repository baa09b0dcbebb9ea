/**
 * Real nodes start with the files of `slct init`, and with the commands, variables and mounts of deploy/. A folder stands
 * for the file system of each machine.
 */
import {
  chmodSync,
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { networkInterfaces } from "node:os";
import { dirname, join } from "node:path";
import { parseEnv } from "node:util";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { freeRun } from "../../../src/node/free-ports.ts";
import { mainFile } from "../../../src/cli/local/node-process.ts";
import { background, run, scratch, shipped } from "../../deploy/files.ts";
import { waitFor } from "../harness.ts";

interface Launch {
  readonly command: readonly string[];
  readonly env: object;
  /** The only folder that the node may write to. */
  readonly volume: string;
}

interface Pod {
  readonly containers: [
    { command: string[]; env: [{ name: string }]; volumeMounts: Record<0 | 1, { mountPath: string }> },
  ];
}

/** The rest of the first line that begins with this pattern. */
function after(file: string, start: string): string {
  const rest = new RegExp(`^${start}(.+)$`, "m").exec(shipped(file))?.[1];
  if (rest === undefined) throw new Error(`${file} has no line ${start}`);
  return rest;
}

const instruction = (name: string) => JSON.parse(after("Dockerfile", name)) as string[];
const variablesIn = (file: string) => parseEnv(readFileSync(file, "utf8"));
const imageVariables = parseEnv(after("Dockerfile", "ENV ").replaceAll(" ", "\n"));
const below = (root: string, text: string) => text.replace(/\/(etc|var\/\w+|usr\/local)\//g, `${root}$&`);
const copy = (from: string, to: string) => cpSync(from, to, { recursive: true });

function systemd(root: string): Launch {
  copy(join(root, "settings/n1"), join(root, "etc/slct"));
  return {
    command: after("slct.service", "ExecStart=").split(" "),
    env: variablesIn(join(root, after("slct.service", "EnvironmentFile="))),
    volume: join("/var/lib", after("slct.service", "StateDirectory=")),
  };
}

function compose(root: string): Launch {
  type Service = { env_file: string; environment?: object; volumes: [string, string] };
  const { n2 } = (parse(shipped("compose.yaml"), { merge: true }) as { services: { n2: Service } }).services;
  const [from = "", to = ""] = n2.volumes[0].split(":");
  copy(join(root, from), join(root, to));
  return {
    command: [...instruction("ENTRYPOINT"), ...instruction("CMD")],
    env: { ...imageVariables, ...variablesIn(join(root, n2.env_file)), ...n2.environment },
    volume: n2.volumes[1].replace("n2:", ""),
  };
}

function kubernetes(root: string): Launch {
  const set = parse(shipped("kubernetes.yaml").split("---\n").at(-1) ?? "") as { spec: { template: { spec: Pod } } };
  const [{ command, env, volumeMounts }] = set.spec.template.spec.containers;
  const secret = join(root, volumeMounts[1].mountPath);
  for (const file of ["tokens", "peer-keys", "slct.env"])
    copy(join(root, "settings/n3", file), join(secret, file.replace("slct", "slct-2")));
  return {
    command: command.map((word) => word.replace(`$(${env[0].name})`, "slct-2")),
    env: imageVariables,
    volume: volumeMounts[0].mountPath,
  };
}

/** An empty machine on which the command is installed. */
function machine(): { readonly cwd: string; readonly env: NodeJS.ProcessEnv } {
  const cwd = scratch();
  const bin = join(cwd, "usr/local/bin");
  mkdirSync(bin, { recursive: true });
  chmodSync(mainFile, 0o755);
  symlinkSync(mainFile, join(bin, "slct"));
  return { cwd, env: { HOME: cwd, PATH: `${bin}:${dirname(process.execPath)}:/usr/bin:/bin` } };
}

/** Starts one node in each of these ways, and waits until the cluster is healthy. */
async function deploy(...ways: readonly ((root: string) => Launch)[]) {
  const admin = machine();
  const port = await freeRun(2 * ways.length);
  const apis = ways.map((_, i) => `http://127.0.0.1:${port + i}`);
  const members = apis.map((api, i) => `n${i + 1}=127.0.0.1:${port + ways.length + i}=${api}`);
  await run("slct", ["init", ...members], admin);
  const nodes = ways.map((way, i) => {
    const { cwd, env } = machine();
    const file = join(cwd, `settings/n${i + 1}/slct.env`);
    copy(join(admin.cwd, `n${i + 1}`), dirname(file));
    writeFileSync(file, below(cwd, readFileSync(file, "utf8")));
    const launch = way(cwd);
    // The variables of the image must lead into this folder too.
    const variables = Object.entries(launch.env).map(([name, value]: [string, string]): [string, string] => [
      name,
      value.startsWith(cwd) ? value : below(cwd, value),
    ]);
    const options = { cwd, env: { ...env, ...Object.fromEntries(variables) } };
    const kill = background(
      launch.command.map((word) => below(cwd, word)),
      options,
    );
    return { kill, options, volume: join(cwd, launch.volume) };
  });
  await run("slct", ["context", "set", "prod", "--endpoints", apis.join(), "--token-file", "admin.token"], admin);
  await run("slct", ["wait", "--healthy"], admin);
  return { admin, apis, nodes };
}

test("nodes of systemd, Compose and Kubernetes form a cluster, and pass their probes without a token", async () => {
  const { apis, nodes } = await deploy(systemd, compose, kubernetes);
  for (const { volume } of nodes) expect(readdirSync(volume)).toContain("log");

  const probes = shipped("kubernetes.yaml").match(/(?<=path: )\/\w+/g) ?? [];
  const statuses = [...probes, "/cluster"].map(async (path) => (await fetch(`${apis[2]}${path}`)).status);
  expect(await Promise.all(statuses)).toEqual([200, 200, 200, 401]);

  const [program = "", ...args] = instruction("  CMD");
  const healthCheck = () => run(program, args, { ...nodes[1]?.options });
  await healthCheck();
  await nodes[1]?.kill();
  await expect(healthCheck()).rejects.toMatchObject({ code: 1 });
});

test("a node with a name listens on both families, and the image starts no node without protection", async () => {
  const { cwd, env } = machine();
  await run("slct", ["init", "slct-0.slct-peers"], { cwd, env });
  const settings = variablesIn(join(cwd, "n1/slct.env"));
  expect([settings["SLCT_HOST"], settings["SLCT_PEER_LISTEN"], imageVariables["SLCT_HOST"]]).toEqual([
    "::",
    "[::]:7001",
    "::",
  ]);

  const port = await freeRun(2);
  const own = { SLCT_ID: "n1", SLCT_CLUSTER_ID: "c", SLCT_CALLBACK_SLOTS: "0", SLCT_DATA_DIR: join(cwd, "data") };
  const options = { cwd, env: { ...env, ...imageVariables, ...own, SLCT_PORT: `${port}` } };
  await expect(run("slct", ["serve"], options)).rejects.toMatchObject({ code: 78 });
  background(["slct", "serve", "--tokens-file", "n1/tokens"], options);
  const [program = "", ...args] = instruction("  CMD");
  await waitFor("the health check", () => run(program, args, options).catch(() => false));
  const hasIPv6 = Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === "::1"));
  expect((await fetch(`http://${hasIPv6 ? "[::1]" : "127.0.0.1"}:${port}/healthz`)).status).toBe(200);
});

test("the cron job deletes old backups only after it has made a new one", async () => {
  const { admin } = await deploy(systemd);
  const backups = join(admin.cwd, "var/backups/slct");
  mkdirSync(backups, { recursive: true });
  for (const days of [6, 8]) {
    const [file, time] = [join(backups, `${days}-days.slctarc`), new Date(Date.now() - days * 86_400_000)];
    writeFileSync(file, "");
    utimesSync(file, time, time);
  }
  const line = after("backup.cron", "\\d+(?: \\*){4} root ");
  expect(line, "cron ends a command at a bare %").not.toMatch(/[^\\]%/);
  const job = () => run("sh", ["-c", below(admin.cwd, line).replaceAll("\\%", "%")], admin);

  const tokenFile = join(admin.cwd, "admin.token");
  const token = readFileSync(tokenFile);
  writeFileSync(tokenFile, "wrong");
  await expect(job()).rejects.toThrow(/token/);
  expect(readdirSync(backups).sort()).toEqual(["6-days.slctarc", "8-days.slctarc"]);

  writeFileSync(tokenFile, token);
  expect(await job(), "cron mails all output").toEqual({ stdout: "", stderr: "" });
  const [made = "", ...kept] = readdirSync(backups).sort();
  expect(kept).toEqual(["6-days.slctarc"]);
  await run("slct", ["restore", "--check", "--from", join(backups, made)], admin);
});
