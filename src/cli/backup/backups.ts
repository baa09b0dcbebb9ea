/**
 * `slct backup` and `slct restore`. After an error, neither leaves a file behind.
 */
import { createWriteStream, existsSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { pipeline } from "node:stream/promises";
import { BackupFolder } from "../../../cluster/backup/folder.ts";
import { readContents, type Contents } from "../../../cluster/restore/contents.ts";
import { rescue } from "../../../cluster/restore/rescue.ts";
import { move, syncDirectory } from "../../../cluster/disk/directory.ts";
import { withScratch } from "../../../cluster/disk/scratch.ts";
import { openObjectStore } from "../../../cluster/object-store/open.ts";
import { placeKeys } from "../../../cluster/settings/rules.ts";
import {
  checkUnused,
  restoredMarkOf,
  restoreNode,
  type Inspected,
  type NewNode,
} from "../../../cluster/snapshots/restore.ts";
import { settingRows } from "../../../protocol/http/config.ts";
import { releaseCommand } from "../../../protocol/http/holds.ts";
import { SlctError } from "../../../sdk/client.ts";
import { newEmbeddedNode } from "../../embedded/new-node.ts";
import { ConfigError, parseConfig } from "../../node/config/config.ts";
import { flagOf, variableOf } from "../../node/config/options.ts";
import { exits, noteOf, Stopped, Unfinished, UsageError } from "../errors.ts";
import type { Invocation } from "../invocation.ts";
import type { Output } from "../output/output.ts";
import { quoted } from "../output/suggestions.ts";
import { readSettings } from "../setup/init.ts";
import type { Shell } from "../shell.ts";
import {
  fetchArchive,
  isStoreUrl,
  lackAdvice,
  outsideOf,
  outsideText,
  placesOf,
  verify,
  withArchive,
  type Moment,
  type Source,
} from "./continuous.ts";
import { remove } from "./removal.ts";
import {
  certainLacks,
  checkValues,
  checkWhole,
  lacksText,
  saveValues,
  sourceOfDirectory,
  sourceOfNodes,
  sourceOfStores,
  sourcesOfFile,
  stageValues,
  type Gathered,
  type Places,
} from "./values.ts";

const downloadsMax = 3;
/** The response to a backup request can take this long, because the node first writes its records to its disk. */
const firstByteMs = 60_000;
const rescueHint = "To rescue all that a node has, stop it and run: slct backup --data-dir DIR FILE";

const goOn = "To continue without the lost values, add --allow-missing-values.";
const restoreAdvice = {
  unreadable: `Repair the store, or name another one with --values-to URL. ${goOn}`,
  lost: `If their store is not mounted, mount it. If another store has them, name it with --values-to URL. ${goOn}`,
};
const backupAdvice = {
  unreadable: "Repair the store. To save only the records, add --without-values and choose another file.",
  lost: `Check that all nodes see the same store. ${goOn}`,
};

interface Lenience {
  readonly allowMissingValues?: boolean | undefined;
}

/** Where a command finds the large values, and whether it may end without some. */
interface ValuesPlan<T> {
  readonly placesOf: (contents: Contents, made: T) => Places;
  /** @throws Stopped */
  readonly judge: (values: Gathered, outcome: string) => void;
}

interface Saving extends Lenience {
  readonly stale?: boolean | undefined;
  readonly withoutValues?: boolean | undefined;
}

export async function backUp(shell: Shell, file: string, saving: Saving): Promise<void> {
  const { stale, withoutValues, allowMissingValues } = saving;
  // `slct backup verify $URL` arrives like this if the variable is not set.
  if (file === "verify" || file === "remove")
    throw new UsageError("the URL is missing", `Write slct backup ${file} URL. To save to that file, write ./${file}`);
  if (isStoreUrl(file) && statSync(dirname(file), { throwIfNoEntry: false }) === undefined)
    throw new UsageError(
      "this command saves to a file",
      "For a continuous backup, start the nodes with --backup-to URL",
    );
  const places = () => ({ inside: [], outside: sourceOfNodes(shell.requester.transport), signal: shell.signal });
  const write = (partial: string) => download(shell, partial, stale);
  // A job that allows a lost value must still fail while the whole store is away.
  const judge = (values: Gathered, outcome: string) =>
    checkWhole(allowMissingValues ? { ...values, lacks: [] } : values, outcome, backupAdvice);
  const { archive, summary, notes } = await save(file, write, withoutValues ? undefined : { placesOf: places, judge });
  await shell.out.done(summary, file, described(archive));
  shell.out.warn(notes);
  if (stale) shell.out.warn(`This backup may lack acknowledged writes at the end of the log. ${rescueHint}\n`);
}

/** `slct backup --data-dir`: needs no running node. */
export async function backUpDirectory(
  out: Output,
  { env, stop }: Invocation,
  file: string,
  { dataDir, withoutValues, ...lenience }: Saving & { readonly dataDir: string },
): Promise<void> {
  const places = (contents: Contents) => ({
    inside: [sourceOfDirectory(dataDir, contents)],
    outside: sourceOfStores([], contents, env),
    signal: stop.signal,
  });
  const write = (partial: string) => rescue({ dataDir, file: partial });
  const mount = `If their store is not mounted, mount it. ${goOn}`;
  const plan = { placesOf: places, judge: judgeOf(lenience, { unreadable: `Repair the store. ${goOn}`, lost: mount }) };
  const { archive, summary, made, notes } = await save(file, write, withoutValues ? undefined : plan);
  const { nodeId, term, index, unconfirmed } = made;
  await out.done({ ...summary, Term: term, Unconfirmed: unconfirmed }, file, described(archive));
  const lines = [
    `The log of ${nodeId} ends at term ${term}, index ${index}. Of several survivors, take the highest term, then index.`,
    `Warning: writes that ${nodeId} had not received are lost, and unacknowledged writes may appear ` +
      `(${unconfirmed} entries were not known to be committed).`,
    `Next, with a new cluster ID: slct restore --from ${file}`,
  ];
  out.warn(`${notes}${lines.join("\n")}\n`);
}

function judgeOf({ allowMissingValues }: Lenience, advice = restoreAdvice): ValuesPlan<unknown>["judge"] {
  return (values, outcome) => {
    if (!allowMissingValues) checkWhole(values, outcome, advice);
  };
}

/** Replaces `file` only by an archive that is complete and valid. */
async function save<T>(file: string, write: (partial: string) => Promise<T>, plan: ValuesPlan<T> | undefined) {
  if (file === "-" || statSync(file, { throwIfNoEntry: false })?.isFile() === false)
    throw new UsageError(`${file} is not a file`, "For example: slct backup prod.slctarc");
  if (statSync(dirname(file), { throwIfNoEntry: false }) === undefined)
    throw new Stopped(exits.failed, `the folder ${dirname(file)} does not exist`, "Create it, or mount its disk.");
  return withScratch(dirname(file), async (dir) => {
    const partial = join(dir, "backup.partial");
    const made = await write(partial);
    const contents = await readContents(partial);
    const values = plan && (await saveValues(contents, plan.placesOf(contents, made)));
    if (values) plan.judge(values, `${file} was not ${existsSync(file) ? "replaced" : "written"}.`);
    await move(partial, file);
    await syncDirectory(dirname(file));
    const summary = { File: file, Index: contents.header.index, Records: contents.trailer.records };
    const advice = `${file} has all else. A restore also looks for these values in the store of --values-to`;
    const notes = values ? lacksText(values, advice) : "";
    return { made, archive: { ...contents, file }, summary, notes };
  });
}

async function download({ out, requester, signal }: Shell, file: string, stale?: boolean): Promise<void> {
  const { headers } = await requester.send("GET", "/healthz", { signal });
  if (!stale && headers.get("slct-ready") === "false")
    out.warn(`The node is not ready, and the backup may wait for a leader. ${rescueHint}\n`);
  const call = { path: "/cluster/backup", query: stale ? { consistency: "stale" } : {}, timeoutMs: firstByteMs };
  for (let tries = 0; tries < downloadsMax; tries++) {
    try {
      const { body } = await requester.transport.open({ method: "GET", ...call, signal });
      return await pipeline(body ?? [], createWriteStream(file, { mode: 0o600, flush: true }));
    } catch (error) {
      if (error instanceof SlctError && error.code === "no_leader")
        throw new Unfinished(error, `Or add --stale. ${rescueHint}`);
      // `fetch` reports a broken connection as a TypeError.
      if (!(error instanceof TypeError)) throw error;
    }
  }
  throw new SlctError("unreachable", `the connection broke ${downloadsMax} times during the backup`);
}

/** The flags of the commands that read a backup. */
interface Reading extends Moment {
  readonly settings?: string | undefined;
  readonly valuesTo?: string | undefined;
}

/** `slct backup verify` and `slct restore --check`. */
export async function check(out: Output, invocation: Invocation, from: string, reading: Reading): Promise<void> {
  const { settings, valuesTo, ...moment } = reading;
  const variables = variablesIn(settings);
  const fromCluster = moment.fromCluster ?? variables[variableOf("clusterId")];
  const source = sourceOf(from, { ...moment, valuesTo, fromCluster }, variables, invocation);
  if (isStoreUrl(from)) {
    invocation.exitCode = await verify(out, source);
    return;
  }
  const contents = await readContents(fileOf(from, moment));
  // A file that needs a store is not whole, unless the user has asked about this store.
  const outside = valuesTo ? sourceOfStores([valuesTo], { ...contents, settings: {} }, source.env) : undefined;
  const values = await checkValues(contents, { inside: await sourcesOfFile(from), outside, signal: source.signal });
  await out.write(`${described(contents)}\n`);
  out.warn(lacksText(values, lackAdvice) + outsideText(values.outside));
  if (certainLacks(values).length > 0 || values.failure !== undefined) invocation.exitCode = exits.data;
}

/** `slct backup remove`. The settings belong to the new cluster, so their cluster ID does not name the backup to remove. */
export async function removeFrom(out: Output, invocation: Invocation, url: string, flags: Reading & { force?: true }) {
  const { settings, force = false, ...reading } = flags;
  invocation.exitCode = await remove(out, sourceOf(url, reading, variablesIn(settings), invocation), force);
}

async function placesOfFile(source: Source, contents: Contents): Promise<Places> {
  return { inside: await sourcesOfFile(contents.file), outside: outsideOf(source, contents), signal: source.signal };
}

function variablesIn(settings: string | undefined): Variables {
  return settings === undefined ? {} : readSettings(settings).variables;
}

type Variables = Record<string, string>;
type NodeFlags = Partial<Record<"dataDir" | "id" | "clusterId" | "members", string>>;

interface Restore extends Reading, NodeFlags, Lenience {
  readonly from: string;
  readonly to?: string;
  readonly embedded?: string;
  readonly check?: true;
}

export async function restore(out: Output, invocation: Invocation, options: Restore): Promise<void> {
  const { from, to, embedded, check: isCheck, settings, valuesTo, allowMissingValues, ...rest } = options;
  const { at, index, fromCluster, backupKeyFile, ...flags } = rest;
  const moment = { at, index, fromCluster, backupKeyFile };
  const file = isStoreUrl(from) ? undefined : fileOf(from, { ...moment, to });
  if (isCheck) return check(out, invocation, from, { ...moment, settings, valuesTo });
  const variables = variablesIn(settings);
  const source = sourceOf(from, { ...moment, valuesTo }, variables, invocation);
  if (to !== undefined) return restoreFile(out, source, to, options);
  if ((file ?? settings ?? embedded) === undefined && Object.keys(flags).length === 0)
    throw new UsageError("say where the restore goes", "Add --to FILE, --settings FILE, or --embedded DIR");
  const node = embedded === undefined ? newNodeOf(flags, variables) : newEmbeddedNode(embedded);
  const target = { node, variables, allowMissingValues, isEmbedded: embedded !== undefined };
  await checkUnused(node.dataDir);
  if (file === undefined)
    return withArchive({ ...source, newClusterId: node.clusterId }, async (contents, fetched) => {
      await checkNewId(contents, source, target);
      await restoreDirectory(contents, fetched.folder.url, placesOf(source, fetched, contents), target);
    });
  const contents = await readContents(file);
  await checkNewId(contents, source, target);
  await restoreDirectory(contents, from, await placesOfFile(source, contents), target);
}

function sourceOf(url: string, flags: Reading, variables: Variables, { env, stop }: Invocation): Source {
  return { ...flags, url, env: { ...env, ...variables }, signal: stop.signal };
}

/** @param urlFlags the flags that only a URL takes @throws UsageError */
function fileOf(from: string, urlFlags: object): string {
  if (statSync(from, { throwIfNoEntry: false })?.isDirectory())
    throw new UsageError(
      `${from} is a directory`,
      `Make a backup from it first: slct backup --data-dir ${from} FILE. If it is a continuous backup, write file:${from}`,
    );
  const [flag] = Object.entries(urlFlags).find(([, value]) => value !== undefined) ?? [];
  if (flag !== undefined)
    throw new UsageError(`--${flagOf(flag)} is for a continuous backup, and ${from} is no URL`, "Leave it out");
  if (!existsSync(from))
    throw new Stopped(
      exits.notFound,
      `there is no file ${from}`,
      "Give a file of slct backup, or the URL of --backup-to.",
    );
  return from;
}

function newNodeOf(flags: NodeFlags, variables: Variables): NewNode {
  const env = { ...variables };
  for (const [name, value] of Object.entries(flags)) env[variableOf(name)] = value;
  const { node } = parseConfig({ argv: ["--callback-slots", "0", "--backup-to", ""], env });
  // Settings without members are those of a cluster of one.
  if ((env["SLCT_MEMBERS"] === undefined && Object.keys(variables).length === 0) || node.join)
    throw new ConfigError(["--members is missing: all members of the new cluster, without --join"]);
  return node;
}

async function restoreFile(out: Output, source: Source, file: string, lenience: Lenience): Promise<void> {
  const write = (partial: string) => fetchArchive(source, partial);
  const { archive, summary, notes } = await save(file, write, {
    placesOf: (contents, fetched) => placesOf(source, fetched, contents),
    judge: judgeOf(lenience),
  });
  await out.done(summary, file, described(archive));
  out.warn(notes);
}

/** @throws Stopped if values are missing, and leaves the data directory as it was */
export async function restoreWithValues(
  contents: Contents,
  places: Places,
  node: NewNode,
  lenience: Lenience = {},
): Promise<void> {
  await restoreNode(contents, node, async () => {
    const values = await stageValues(contents, places, node.dataDir);
    judgeOf(lenience)(values, "Nothing was restored.");
    process.stderr.write(lacksText(values, lackAdvice));
  });
}

const repeatedStepsLines = [
  "work that was done after this backup can happen again. Check your payments first:",
  "A lost start or message gets its idempotency keys again only if its sender repeats it with the same ID.",
  'Read "Repeated steps" in docs/backup.md.',
];

async function restoreDirectory(
  archive: Contents,
  name: string,
  places: Places,
  { node, ...settings }: NewSettings & Lenience & { readonly node: NewNode },
): Promise<void> {
  process.stdout.write(`${described({ ...archive, file: name })}\n`);
  await restoreWithValues(archive, places, node, settings);
  process.stdout.write(`${node.dataDir}: node ${node.id} of cluster ${node.clusterId}\n`);
  process.stderr.write(noteOf(...repeatedStepsLines));
  process.stderr.write(optionsText(archive, settings));
  if (name !== archive.file && node.members.length > 1)
    process.stderr.write(`The other nodes need the same records. Restore them with --index ${archive.header.index}\n`);
  if (process.geteuid?.() === 0 && statSync(node.dataDir).uid === 0)
    process.stderr.write(`root owns the files. If the node runs as another user: chown -R USER: ${node.dataDir}\n`);
  const folder = settings.isEmbedded ? ` -e ${quoted(resolve(node.dataDir))}` : "";
  if (archive.beginsHeld)
    process.stdout.write(`The cluster begins held. When its runs may continue: ${releaseCommand("")}${folder}\n`);
}

/** Describes the archive in one line for the user. */
export function described({ file, header, trailer, configuration }: Inspected): string {
  const members = configuration.members.map(({ id }) => id).join(", ");
  const at = new Date(header.nowMs).toISOString();
  return `${file}: ${trailer.records} records of cluster ${header.clusterId} (${members}) at index ${header.index}, ${at}`;
}

/** A restore must also work while the store is down, so it does not wait longer for this check. */
const lookMsMax = 5000;

/**
 * Checks that the cluster ID of a restore is new. A cluster cannot back up to the folder of an earlier one with its ID.
 *
 * @throws ConfigError if the new cluster could certainly make no backup
 */
async function checkNewId(
  contents: Contents,
  source: Source,
  { node: { clusterId }, variables }: { readonly node: NewNode; readonly variables: Readonly<Record<string, string>> },
): Promise<void> {
  const backupTo = variables[variableOf("backupTo")];
  const url = backupTo ?? source.url;
  // The restore itself refuses the ID of the old cluster.
  if (!isStoreUrl(url) || contents.seed === undefined || clusterId === contents.header.clusterId) return;
  const folder = await backupAt({ ...source, url }, clusterId).catch((error: unknown) => {
    process.stderr.write(noteOf(`warning: cannot check that the ID ${clusterId} is new: ${(error as Error).message}`));
  });
  if (folder?.mark === undefined) return;
  const advice = "a cluster ID that you have never used";
  if (backupTo !== undefined && folder.mark !== restoredMarkOf(contents, contents.seed, clusterId))
    throw new ConfigError([`${folder.url} is the backup of another cluster with this ID: give the new one ${advice}`]);
  // The other nodes of this restore may run already, and have made that backup.
  process.stderr.write(
    noteOf(
      `warning: a cluster ${clusterId} has run before, and has its backup at ${folder.url}`,
      `Unless this node belongs to that cluster, restore again with ${advice}`,
    ),
  );
}

async function backupAt({ url, env, signal }: Source, clusterId: string): Promise<BackupFolder> {
  const folder = new BackupFolder({
    store: openObjectStore(url, env),
    prefix: `${clusterId}/`,
    keys: [],
    signal: AbortSignal.any([signal, AbortSignal.timeout(lookMsMax)]),
  });
  const newest = (await folder.snapshots()).at(-1);
  // Reading a snapshot tells the folder which cluster has written it, even if it cannot be decrypted.
  if (newest !== undefined) await folder.getSnapshot(newest).catch(() => undefined);
  return folder;
}

interface NewSettings {
  /** The variables of the new node, as far as the command knows them. */
  readonly variables: Variables;
  readonly isEmbedded: boolean;
}

/**
 * Tells the operator of a restore which stores the new cluster takes from its backup.
 *
 * Empty if the new node names all stores that the old cluster had.
 */
function optionsText({ settings, needs }: Contents, { variables, isEmbedded }: NewSettings): string {
  const isAbsent = (option: string) => variables[variableOf(option)] === undefined;
  // An embedded node keeps its values in its folder, unless its program names a store.
  const kept = placeKeys
    .filter((key) => Boolean(settings[key]) && isAbsent(key) && !(isEmbedded && key === "valuesTo"))
    .map((key) => `${isEmbedded ? key : settingRows[key].flag} ${settings[key]}`);
  const receiver = isEmbedded ? "embed" : "its nodes";
  const keptText = `the new cluster has the settings of the backup. It also uses these, unless you give ${receiver} others, or empty ones, at the first start:`;
  const lacksStore = needs.length > 0 && !isEmbedded && !settings.valuesTo && isAbsent("valuesTo");
  return [
    kept.length === 0 ? "" : noteOf(keptText, ...kept),
    lacksStore ? noteOf("the runs have large values, so give the new nodes --values-to with any URL") : "",
  ].join("");
}
