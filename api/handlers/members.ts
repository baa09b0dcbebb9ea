/**
 * Members of the cluster and its leader. Any node accepts these requests and the leader carries them out. All can be
 * repeated.
 */
import { SlctError } from "../../protocol/errors.ts";
import { baseUrl, isPeerAddress, memberIdPattern } from "../wire/addresses.ts";
import { json, neededBodyOf } from "../exchange.ts";
import type { Exchange, Reply } from "../exchange.ts";
import { refuse } from "../wire/values.ts";

interface Addresses {
  readonly peer: string;
  readonly api: string;
}

export async function addMember(exchange: Exchange): Promise<Reply> {
  const { ID, ...addresses } = await neededBodyOf(exchange, "MemberBody");
  const member = { id: memberId(ID), ...addressesOf(addresses) };
  const { index, changed } = await exchange.api.node.change({ kind: "add", ...member });
  return json(changed ? 201 : 200, memberOut(member), index);
}

export async function moveMember(exchange: Exchange): Promise<Reply> {
  const id = memberId(exchange.params["node"] ?? "");
  const member = { id, ...addressesOf(await neededBodyOf(exchange, "AddressBody")) };
  await checkAddress(exchange, member);
  const { index } = await exchange.api.node.change({ kind: "move", ...member });
  return json(200, memberOut(member), index);
}

/** The links to a running node outlast a wrong address, so the mistake would show only after a restart. */
async function checkAddress({ api: { node } }: Exchange, { id, api }: Addresses & { readonly id: string }) {
  const running = (await node.cluster()).nodes.find((one) => one.id === id && one.reachable);
  if (running === undefined || baseUrl(running.api) === api) return;
  const advice = "First stop it, or start it with its new address in --members.";
  throw new SlctError("exists", `${id} runs at ${running.api}, and not at ${api}. ${advice}`);
}

export async function removeMember({ api, params }: Exchange): Promise<Reply> {
  const id = memberId(params["node"] ?? "");
  const { index } = await api.node.change({ kind: "remove", id });
  return json(200, { ID: id, Removed: true }, index);
}

export async function transferLeadership(exchange: Exchange): Promise<Reply> {
  const id = memberId((await neededBodyOf(exchange, "TransferBody")).To);
  const { index } = await exchange.api.node.change({ kind: "transfer", id });
  return json(200, { Leader: id }, index);
}

function addressesOf({ Peer, API }: { readonly Peer: string; readonly API: string }): Addresses {
  if (!isPeerAddress(Peer)) refuse("Peer must be host:port, where the other members reach the node.");
  const api = baseUrl(API) ?? refuse("API must be a URL, the base of the node's API.");
  return { peer: Peer, api };
}

function memberOut({ id, peer, api }: Addresses & { readonly id: string }): object {
  return { ID: id, Peer: peer, API: api };
}

function memberId(text: string): string {
  if (memberIdPattern.test(text)) return text;
  throw new SlctError("bad_id", "The ID of a node is 1–64 letters, digits, dots, dashes or underscores.");
}
