/** Names, which are always links, and the wait line that joins them to a sentence. */
import type { ComponentChild } from "preact";
import type { Status } from "../../protocol/http/responses.ts";
import type { PartyOut } from "../../protocol/http/inspection.ts";
import { channelUrl, runOrStateUrl } from "../data/route.ts";
import { Icon } from "./icon.tsx";

export const StateLink = ({ id, status, to }: { id: string; status?: Status | undefined; to?: string }) => (
  <a class="name" href={to ?? runOrStateUrl(id)} title={id}>
    {status && <Icon of={status} spoken />}
    {id}
  </a>
);

export function Channel({ name }: { name: string | number | null | undefined }) {
  if (name == null) return <span class="name">nil</span>;
  return (
    <a class="name chan" href={channelUrl(`${name}`)} title={`${name}`}>
      {name}
    </a>
  );
}

export const partyText = ({ ID, Kind }: PartyOut) => ID ?? (Kind === "request" ? "a request" : "a hidden state");

export const Party = ({ who }: { who: PartyOut }) =>
  who.ID ? <StateLink id={who.ID} status={who.Status} /> : <span class="name soft">{partyText(who)}</span>;

export const Nobody = ({ text }: { text: string }) => <span class="name nobody">{text}</span>;

/** Texts become arrows between the names. */
export const WaitLine = ({ parts }: { parts: ComponentChild[] }) => (
  <div class="row boxed">{parts.map((part) => (typeof part === "string" ? <i class="arrow">{part}</i> : part))}</div>
);
