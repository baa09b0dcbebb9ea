/**
 * The end of each `--help`: the notes of the command, and all example lines that use it.
 */
import type { CommandUnknownOpts } from "@commander-js/extra-typings";
import { notes } from "./notes.ts";

const examples = `
slct dev --nodes 3 --data ./data
slct console
slct console -e ./data/workflows
slct select 'recv approvals' 'send audit {"a":1}' 'after 10s'
slct send jobs '{"n":1}'
slct send jobs --request-id import-7 < jobs.jsonl
slct recv jobs --follow > done.jsonl
slct close jobs
slct state ls --status paused -o name | slct state resume -
slct state get order/17 --watch
slct state put cart-1 '{"Selects":[{"ID":"pay","Cases":[{"Op":"recv","Chan":"till"}]}]}'
slct state pause order/17 --reason 'wrong price' && slct state edit order/17
slct state import < states.jsonl
slct state rm cart-1
slct chan make jobs 100 && slct chan get jobs && slct chan traffic jobs
slct chan show jobs --watch
slct chan ls --before 2026-01-01T00:00Z -o name | slct chan rm -
slct run start order '{"total":30}' --id 17 && slct run result order/17
slct run start order '{"total":30}' --label tenant=acme --timeout 1d --priority 5
slct run start ocr '{"page":1}' --activity scan
slct run start review --file report.json
slct run ls --type order --status retrying
slct run ls --type order --status open --code-version 1
slct run ls --label tenant=acme --since 1h
slct run ls --type order --where 'vars.city == "Berlin" && waiting > duration("10m")'
slct run ls --type order --columns vars.city,vars.total
slct run count --type order --by vars.city,status
slct run show order/17 --watch
slct run show order/17 --children --full
slct run stream story/1 words
slct run tell order/17 approve '{"yes":true}'
slct run tell claim/4 photo --file car.jpg --bytes
slct run tell --type order --label customer=7 blocked true --request-id block-7
slct run ask subscription/4 changePlan '"pro"' --wait 30s
slct run cancel order/17 --reason 'out of stock'
slct run cancel --type order --label tenant=acme --dry-run
slct run cancel --type order --where 'vars.city == "Berlin"' --dry-run
slct run terminate order/17 --reason 'wrong version'
slct run ls --type order --status paused -o name | slct run terminate -
slct run retry order/17 --dry-run
slct run retry --type order --from charge
slct run retry order/17 --now
slct run resume --type order --reason 'deployed the fix'
slct run settle order/17 charge --value '{"receipt":"R-9"}' --reason 'paid by phone'
slct run settle order/17 charge --error 'the card is blocked'
slct run reset order/17 --from ship --code-version 2 --dry-run
slct run fork order/17 --from charge --id 17b
slct run check src/workflows.ts
slct run check dist/workflows.js --ignore billing -o json
slct run export --to archive --until now
slct run export --to s3://acme-slct/archive --codec codec.js
slct workers --prefix order && slct queues --watch
slct hold order --reason 'the bank is down' && slct release order
slct hold --namespace shop
slct release --cluster
slct limit ls --watch
slct limit set export 10 && slct limit set mail:send 5/s
slct limit set export --concurrency 0 --key acme
slct limit set export --rate none
slct limit reset export && slct limit reset export --key acme
slct definition ls && slct definition rm export 2
slct schedule ls && slct schedule show nightly
slct schedule trigger nightly
slct schedule pause nightly && slct schedule resume nightly
slct schedule rm nightly --yes
slct run vars order/17 --watch
slct run why order/17 && slct run history order/17
slct findings --older 1h
slct timers --prefix order/
slct events --prefix order/ --follow
slct wait --timeout 2m && slct status
slct init 10.0.0.1 10.0.0.2 10.0.0.3 --out prod
slct init n4=10.0.0.4 --join prod/n1 --out prod
slct init 10.0.0.1 10.0.0.2 10.0.0.3 --from .slct-data --out prod
slct member add n4=10.0.0.4 && slct wait --healthy
slct member move n3=10.0.0.9:7001=http://10.0.0.9:8081
slct lead n2 && slct member rm n1
slct config
slct config get retention
slct config set retention 30d --dry-run
slct config set values-to s3://acme-slct/values --copy
slct value get KEY --out report.json
slct value sweep --dry-run
slct backup prod.slctarc
slct backup --data-dir /var/lib/slct rescued.slctarc
slct restore --from prod.slctarc --settings /etc/slct/slct.env
slct bench --duration 30s --pairs 64
slct check --settings /etc/slct/slct.env
slct serve --id n1 --cluster-id test --data-dir data --callback-slots 0 --log-format text
echo '{"dir":".slct-data"}' | slct embed
slct host --port 8090 -e 10.0.0.1:8081,10.0.0.2:8081
slct token new shop --write order/,paid-
slct token new web --start order/
slct login --endpoints https://slct.shop.example
slct logout
slct context set prod --endpoints 10.0.0.1:8081,10.0.0.2:8081 --token-file admin.token
slct context use prod && slct context rm test && slct context ls
source <(slct completion bash)
source <(slct completion zsh)
slct completion fish | source`.split("\n");

const noteColumns = 80;

export function examplesOf(words: string): string[] {
  return examples.filter((line) => `${line} `.includes(`${words} `));
}

export function addExamples(parent: CommandUnknownOpts, path = parent.name()): void {
  for (const command of parent.commands) {
    const words = `${path} ${command.name()}`;
    for (const note of notes[words] ?? [])
      command.addHelpText("after", () => `\n${command.createHelp().boxWrap(note, noteColumns)}`);
    const lines = examplesOf(words);
    if (lines.length > 0) command.addHelpText("after", ["\nExamples:", ...lines].join("\n  "));
    command.addHelpText("after", `\nManual: ${manualPageOf(words)} in the package slct`);
    addExamples(command, words);
  }
}

/** The commands of each page. A group such as `run` stands for those of its commands that no page names. */
const commandsByPage: Readonly<Record<string, readonly string[]>> = {
  "cli.md": ["dev", "console", "run", "context", "completion", "select", "send", "recv", "close"],
  "sdk/debugging.md": ["run ls", "run show", "run why", "run history", "findings", "workers", "queues", "timers"],
  "sdk/failed-runs.md": [
    "run resume",
    "run retry",
    "run settle",
    "run reset",
    "run fork",
    "run cancel",
    "run terminate",
  ],
  "sdk/changing-code.md": ["run check"],
  "sdk/streams.md": ["run stream"],
  "sdk/schedules.md": ["schedule"],
  "sdk/limits.md": ["limit", "definition"],
  "sdk/values.md": ["value"],
  "states.md": ["chan", "state", "events"],
  "embedded.md": ["embed"],
  "production.md": ["init", "check", "serve"],
  "configuration.md": ["config"],
  "security.md": ["token"],
  "sign-in.md": ["login", "logout"],
  "backup.md": ["backup", "restore", "run export", "value sweep"],
  "operations.md": ["status", "wait", "member", "lead", "hold", "release"],
  "scaling.md": ["host", "bench"],
};

/**
 * The page of the manual that explains each command. The help of a command names it.
 *
 * @param words the words of a command, such as `slct run retry`
 * @returns the path of its page within the package
 */
function manualPageOf(words: string): string {
  const [, group = "", verb = ""] = words.split(" ");
  const pageWith = (command: string) =>
    Object.keys(commandsByPage).find((page) => commandsByPage[page]?.includes(command));
  return `docs/${pageWith(`${group} ${verb}`) ?? pageWith(group) ?? "README.md"}`;
}
