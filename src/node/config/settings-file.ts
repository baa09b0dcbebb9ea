/**
 * The one reader of `slct.env`, for `serve`, `check`, `restore` and `init --join`: a `NAME=value` on each line, with
 * the quotes and remarks of a shell. No message shows a value, because the file has secrets.
 */

export interface Settings {
  readonly variables: Record<string, string>;
  /** What a shell, systemd or Docker would read in another way, and lines that seem to be joined. */
  readonly warnings: readonly string[];
}

const blank = /[ \t]*(#.*)?(\n|$)/y;
const assignment =
  /[ \t]*(?:export[ \t]+)?([A-Za-z_]\w*)([ \t]*=[ \t]*)((?:'[^']*'|"(?:\\[^]|[^"\\])*"|\\[^]|[^'"\\\n])*?)([ \t]+#.*|[ \t]*)(?:\n|$)/y;
const pieces = /'([^']*)'|"((?:\\[^]|[^"\\])*)"|\\([^])/g;

/** @throws Error that names each line that it does not understand */
export function parseSettings(written: string): Settings {
  const variables: Record<string, string> = {};
  const warnings: string[] = [];
  const problems: string[] = [];
  if (written.startsWith("\ufeff")) warnings.push("a shell cannot read the byte order mark at the start of the file");
  if (written.includes("\r")) warnings.push("a shell cannot read the line ends of the file (CRLF)");
  const text = written.replace(/^\ufeff/, "").replace(/\r\n?/g, "\n");
  for (let at = 0, line = 1; at < text.length;) {
    blank.lastIndex = assignment.lastIndex = at;
    const skipped = blank.exec(text)?.[0];
    const [read, name, sign = "", value = "", end = ""] =
      skipped === undefined ? (assignment.exec(text) ?? []) : [skipped];
    if (read === undefined) problems.push(`line ${line} is not NAME=value, or a quote in it is not closed`);
    if (name !== undefined) {
      // After `NAME=` and a space, a shell takes `#` for a remark.
      variables[name] = sign !== sign.trimEnd() && value.startsWith("#") ? "" : unquoted(value);
      const doubt = doubtOf(sign, value, end);
      if (doubt !== undefined) warnings.push(`line ${line}, ${name}: ${doubt}`);
    }
    const passed = read ?? text.slice(at, text.indexOf("\n", at) + 1 || undefined);
    at += passed.length;
    line += passed.split("\n").length - 1;
  }
  if (problems.length > 0) throw new Error(problems.join("; "));
  return { variables, warnings };
}

function unquoted(value: string): string {
  const escaped = (character: string) => (character === "\n" ? "" : character);
  return value.replace(
    pieces,
    (_, single?: string, double?: string, bare?: string) =>
      single ?? double?.replace(/\\(["\\$`\n])/g, (_, one: string) => escaped(one)) ?? escaped(bare ?? ""),
  );
}

function doubtOf(sign: string, value: string, end: string): string | undefined {
  if (sign !== "=" && value !== "") return "a shell cannot read spaces around =";
  if (/SLCT_[A-Z_]+=/.test(value)) return "its value has another setting in it, which needs a line of its own";
  if (end.includes("#")) return "systemd and Docker take the remark for a part of the value";
  const expands = /[$`]/.test(value.replace(pieces, (all) => (all.startsWith('"') ? all.replace(/\\[^]/g, "") : "")));
  if (expands || /[\s;&|<>()]|^~/.test(value.replace(pieces, "x")))
    return "a shell needs single quotes around the value";
  return undefined;
}
