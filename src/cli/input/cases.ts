/**
 * The cases of a select as people type them: `recv jobs`, `send jobs {"a":1}`, `after 10s`, `at 2027-01-01T00:00Z` and
 * `default`. Names with spaces are in quotes.
 */
import { caseOps } from "../../../protocol/http/case-ops.ts";
import type { CaseBody } from "../../../protocol/http/requests.ts";
import { after, at, otherwise } from "../../../sdk/values/cases.ts";
import { UsageError } from "../errors.ts";
import { valueOf } from "../output/json.ts";

const examples = `A case is: 'recv jobs', 'send jobs {"a":1}', 'after 10s', 'at 2027-01-01T00:00Z', or 'default'`;

/**
 * The case as the API takes it, for a select that began `elapsedMs` ago.
 * @param plain values are text, not JSON
 * @throws UsageError
 */
export function readCase(text: string, plain?: boolean): (elapsedMs: number) => CaseBody {
  const [, op = "", rest = ""] = /^\s*(\S*)\s*(.*?)\s*$/s.exec(text) ?? [];
  try {
    if (op === "recv" || op === "send") {
      const [, name = "", value] = /^("(?:[^"\\]|\\.)*"|'[^']*'|\S+)(?:\s+(.+))?$/s.exec(rest) ?? [];
      const Chan = name.startsWith('"') ? (JSON.parse(name) as string) : name.replace(/^'(.*)'$/, "$1");
      if (Chan !== "" && op === "send")
        return () => ({ Op: caseOps.send, Chan, Data: valueOf(value ?? "null", plain) });
      if (Chan !== "" && value === undefined) return () => ({ Op: caseOps.recv, Chan });
    }
    if (op === "after") return after(rest).body;
    if (op === "at") return at(rest).body;
    if (op === "default" && rest === "") return otherwise().body;
  } catch (error) {
    throw new UsageError(`${text}: ${(error as Error).message}`, examples);
  }
  throw new UsageError(`not a case of a select: ${text}`, examples);
}
