/**
 * Reads what `slct run why` tells: the node's response, and what the run, its type and its channels add to it.
 *
 * Only the first is needed. The rest is left out if the token or a codec hides it.
 */
import { approvalInbox, askedCall } from "../../../sdk/ai/agent/names.ts";
import type { WaitersOut, WaitOut, WhyOut } from "../../../protocol/http/inspection.ts";
import { inboxName, inboxPrefix, isInboxOf } from "../../../protocol/names.ts";
import type { RunOut } from "../../../protocol/http/runs.ts";
import type { Surroundings } from "../../../runs/views/situation.ts";
import { inboxNamesIn } from "../../../runs/views/waiting.ts";
import { isSlctError, type CallOptions, type ChannelOut, type Client } from "../../../sdk/client.ts";
import { readSurroundings } from "../../../sdk/client/runs/blockers.ts";

export interface Facts extends Surroundings {
  readonly why: WhyOut;
  /** Undefined for a plain state. */
  readonly run?: RunOut | undefined;
  /** The beginning of each queue in which the state is not alone, by channel. */
  readonly queues?: ReadonlyMap<string, WaitersOut["Waiters"]>;
  /** If the run waits for a signal, these are its inboxes that have unread signals. */
  readonly unread?: readonly ChannelOut[];
  /** If the run is an agent, these tool calls wait for their approval. The key is the channel of their inbox. */
  readonly asked?: ReadonlyMap<string, NonNullable<ReturnType<typeof askedCall>>>;
}

const queuesMax = 10;
const waitersMax = 5;
const inboxesMax = 20;

export async function readFacts(client: Client, id: string, options: CallOptions = {}): Promise<Facts> {
  const why = await client.why(id, options);
  const readQueue = async (chan: string) => {
    const page = await optional(client.listWaiters(chan, { ...options, limit: waitersMax }));
    return [chan, page?.Waiters ?? []] as const;
  };
  const shared = new Set(why.Waits.flatMap(sharedChannel).slice(0, queuesMax));
  const [run, queues] = await Promise.all([
    optional(client.run(id).get(options)),
    Promise.all([...shared].map(readQueue)),
  ]);
  const isAtInbox = why.Waits.some(({ Chan }) => isInboxOf(id, Chan ?? ""));
  const inboxes = isAtInbox
    ? await optional(client.listChannels({ ...options, prefix: inboxPrefix(id), limit: inboxesMax }))
    : undefined;
  const unread = inboxes?.Channels.filter(({ Values }) => Values > 0) ?? [];
  const around = await readSurroundings(
    { why, run },
    {
      getRun: (one) => optional(client.run(one).get(options)),
      listRuns: (filter) => optional(client.listRuns({ ...options, ...filter })),
      previewRetry: (one) => optional(client.previewRetry(one, { ...options, force: true })),
    },
  );
  const told = await readInboxes(client, { why, run, unread }, options);
  return { why, run, ...around, unread, ...told, queues: new Map(queues) };
}

/** The timeline has the question of an agent, and the names of unread signals. */
async function readInboxes(client: Client, { why: { ID, Waits }, run, unread = [] }: Facts, options: CallOptions) {
  const open = inboxNamesIn(run?.Now);
  const waits = Waits.filter(
    ({ Chan }) => Chan && isInboxOf(ID, Chan) && inboxName(ID, Chan, open).startsWith(approvalInbox),
  );
  const page = (waits[0] ?? unread[0]) && (await optional(client.getTimeline(ID, { ...options, order: "newest" })));
  const records = page?.Records ?? [];
  const asked = waits.flatMap(({ Chan, Select }) => {
    const call = askedCall(records, Select);
    return call && Chan ? [[Chan, call] as const] : [];
  });
  const unreadNames = records.flatMap(({ Status, Name = [] }) => (Status === "unread" ? Name : []));
  return { asked: new Map(asked), names: [...open, ...unreadNames] };
}

function sharedChannel({ Chan, Of = 1 }: WaitOut): string[] {
  return Chan && Of > 1 ? [Chan] : [];
}

function optional<T>(response: Promise<T>): Promise<T | undefined> {
  return response.catch((error: unknown) => {
    if (isSlctError(error)) return undefined;
    throw error;
  });
}
