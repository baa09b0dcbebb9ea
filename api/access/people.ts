/**
 * The people who are signed in at this node: each verified ID token, as a {@link Token} with the rights of its groups.
 *
 * An ID token ends like a token that was removed from the file: at its expiry, or when the issuer withdraws its key.
 */
import { SlctError } from "../../protocol/errors.ts";
import { unauthorized } from "../problem.ts";
import { expired, personOf, type Person } from "./id-token.ts";
import { IssuerKeys, type KeySet, type KeysOptions } from "./issuer-keys.ts";
import { unionOf, type SignIn, type SignInSettings } from "./sign-in.ts";
import type { Token } from "./tokens.ts";

/** Beyond these numbers the oldest ID token is forgotten. Its next request verifies it again. */
export const idTokensMax = { all: 4096, ofPerson: 32 } as const;
/** A timer cannot wait for 25 days, so a token with a longer life is verified again after this time. */
const keptMsMax = 24 * 86_400_000;

interface Entry {
  readonly person: Person;
  readonly timer: NodeJS.Timeout;
  /** Undefined if none of the groups has a line any more. */
  token: Token | undefined;
}

export class People {
  readonly settings: SignInSettings;
  readonly #keys: IssuerKeys;
  readonly #onEnd: () => void;
  /** By the hash of the ID token, the oldest first. */
  readonly #entries = new Map<string, Entry>();
  #groups: SignIn["groups"];
  #isClosed = false;

  /** @param onEnd is called when ID tokens have ended */
  constructor({ settings, groups }: SignIn, onEnd: () => void, options: KeysOptions) {
    this.settings = settings;
    this.#groups = groups;
    this.#onEnd = onEnd;
    const withoutKey = ({ thumbprints }: KeySet) => this.#end((person) => !thumbprints.has(person.key));
    this.#keys = new IssuerKeys(settings.issuer, withoutKey, options);
  }

  /** The origins that the console calls. A node that has not reached the issuer yet tries again now. */
  origins(): readonly string[] {
    if (this.#keys.current === undefined) void this.#keys.fetch();
    return [...new Set([new URL(this.settings.issuer).origin, ...(this.#keys.current?.origins ?? [])])];
  }

  names(): Set<string> {
    return new Set(this.#entries.values().map(({ person }) => person.name));
  }

  useGroups(groups: SignIn["groups"]): void {
    this.#groups = groups;
    for (const [hash, entry] of this.#entries) {
      const token = this.#tokenOf(entry.person, hash);
      // A token stays the same object until its rights change.
      if (JSON.stringify(token) !== JSON.stringify(entry.token)) entry.token = token;
    }
  }

  /** Undefined unless the ID token is verified, still valid, and has rights. */
  find(hash: string): Token | undefined {
    const entry = this.#entries.get(hash);
    return entry !== undefined && Date.now() < entry.person.endMs ? entry.token : undefined;
  }

  /**
   * After this, {@link find} knows the ID token. A person without rights takes no room.
   * @throws HttpRefusal 401
   * @throws SlctError `forbidden`, `no_issuer`, `overloaded`
   */
  async verify(text: string, hash: string): Promise<void> {
    const person = await personOf(text, this.settings, this.#keys);
    if (this.#isClosed || !this.#keys.current?.thumbprints.has(person.key))
      throw unauthorized("The issuer or its keys have just changed.");
    if (person.endMs <= Date.now()) throw expired();
    const token = this.#tokenOf(person, hash);
    if (token === undefined) throw this.#withoutRights(person);
    if (this.#entries.has(hash)) return;
    const own = [...this.#entries.values()].filter((entry) => entry.person.name === person.name);
    const [first] = this.#entries.values();
    if (own.length >= idTokensMax.ofPerson) this.#end((one) => one === own[0]?.person);
    else if (this.#entries.size >= idTokensMax.all) this.#end((one) => one === first?.person);
    const keptMs = Math.min(person.endMs - Date.now(), keptMsMax);
    const timer = setTimeout(() => this.#end((one) => one === person), keptMs).unref();
    this.#entries.set(hash, { person, token, timer });
  }

  close(): void {
    this.#isClosed = true;
    this.#keys.close();
    for (const { timer } of this.#entries.values()) clearTimeout(timer);
    this.#entries.clear();
  }

  #tokenOf({ name, groups }: Person, hash: string): Token | undefined {
    const all = groups.flatMap((group) => this.#groups.get(group) ?? []);
    return all.length === 0 ? undefined : { name, rights: unionOf(all), hash, isPerson: true };
  }

  #withoutRights({ name, groups }: Person): SlctError {
    const why =
      groups.length === 0
        ? `your ID token has no groups in the claim ${JSON.stringify(this.settings.groups)}`
        : `the tokens file has no line group:NAME for any of your groups: ${JSON.stringify(groups.slice(0, 20))}`;
    return new SlctError("forbidden", `You are signed in as ${name}, but have no rights, because ${why}.`);
  }

  #end(hasEnded: (person: Person) => boolean): void {
    const { size } = this.#entries;
    for (const [hash, { person, timer }] of this.#entries) {
      if (!hasEnded(person)) continue;
      clearTimeout(timer);
      this.#entries.delete(hash);
    }
    if (this.#entries.size < size) this.#onEnd();
  }
}
