/**
 * Generates docs/api/errors.md from api/error-table.ts. test/api/pages.test.ts compares it.
 */
import { problems } from "../../api/error-table.ts";
import { errorCodes } from "../../protocol/errors.ts";
import { code } from "./markdown.ts";
import { tableOf } from "./plain-text.ts";

const introduction = `# HTTP errors

This page lists the error codes of the HTTP API. It is generated from the table that the nodes use.

An error response has the type \`application/problem+json\` (RFC 9457). Branch only on its \`code\`, because \`detail\` is for people and may change:

\`\`\`json
{"type":"/problems/ended","title":"The run has ended","status":409,"code":"ended","detail":"refund/1 has ended.","instance":"/run/refund%2F1/tell"}
\`\`\`

The \`type\` is a path. Each node and each host explains the error there, without a token.

A request that gets an error has changed nothing, with these exceptions:

- After \`timeout\` or \`internal\`, the request may have taken effect. [Retry it](rules.md#retry-a-request) with the same \`Request-Id\`.
- A [change of a run](runs.md#signal-ask-and-cancel) can take several writes. After \`no_leader\` or \`overloaded\`, a part of it may be done, so retry it in the same way.
- After \`refused\`, \`invalid_value\` or \`unanswered\`, the run has received the request of \`ask\`.
- A refused \`tell\`, or a refused \`POST /select\` with \`Make\`, may have made its channel. It has sent no value.
`;

export function httpErrorsPage(): string {
  const rows = errorCodes.map((name) => {
    const { status, meaning, remedy } = problems[name];
    return [code(name), String(status), meaning, remedy];
  });
  return [introduction, ...tableOf(["code", "status", "meaning", "what to do"], rows)].join("\n");
}
