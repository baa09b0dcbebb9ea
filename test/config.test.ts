import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { entryBytesMax } from "../cluster/codec.ts";
import { ConfigError, parseConfig } from "../src/node/config/config.ts";
import { configurationFile, configurationPage, helpText } from "../src/node/config/help.ts";
import { flagOf, options, variableOf, type OptionName } from "../src/node/config/options.ts";

const secret = `whsec_${Buffer.alloc(32, 7).toString("base64")}`;
const required = ["--id", "n1", "--cluster-id", "c", "--data-dir", "/tmp/d", "--callback-secrets", secret];
const members =
  "n1=127.0.0.1:9001=http://127.0.0.1:8081/,n2=[::1]:9002=http://[::1]:8082 n3=db-3.internal:9003=https://db-3.internal";

function problemsOf(argv: readonly string[], env: Record<string, string> = {}): readonly string[] {
  try {
    parseConfig({ argv, env });
  } catch (error) {
    if (error instanceof ConfigError) return error.problems;
    throw error;
  }
  return [];
}

describe("values", () => {
  test("defaults make a cluster of one", () => {
    const { node, api, logLevel } = parseConfig({ argv: required, env: {} });
    expect(node.members).toEqual([{ id: "n1", peer: "127.0.0.1:0", api: "http://127.0.0.1:8081" }]);
    expect(node.settings).toEqual({
      attemptsMax: 10,
      retentionMs: 7 * 24 * 3_600_000,
      requestMemoryMs: 24 * 3_600_000,
      selectsMax: 1024,
      callbackLeaseMs: 30_000,
      callbackRetryMs: 86_400_000,
      backupKeepMs: 7 * 86_400_000,
      valuesKeepMs: 9 * 86_400_000,
    });
    expect([node.given, node.founding]).toEqual([{}, "all"]);
    expect(node.callback.secrets).toEqual([secret]);
    expect(api).toMatchObject({ host: "127.0.0.1", port: 8081, limits: { bodyBytesMax: 4 << 20, jsonDepthMax: 64 } });
    // Proxies give up after 50 or 60 s; proxies and clients keep idle connections for up to 90 s.
    expect(api.limits).toMatchObject({ waitMaxMs: 45_000, keepAliveMs: 120_000 });
    expect(logLevel).toBe("info");
  });

  test("the keys of callbacks can be in a file", () => {
    const dir = mkdtempSync(join(tmpdir(), "slct-secrets-"));
    const file = join(dir, "secrets");
    writeFileSync(file, `${secret}\r\n`);
    const argv = required.slice(0, -2);
    const { node } = parseConfig({ argv: [...argv, "--callback-secrets-file", file], env: {} });
    expect(node.callback.secrets).toEqual([secret]);
    writeFileSync(file, "whsec_c2hvcnQ=");
    const [problem = ""] = problemsOf([...argv, "--callback-secrets-file", file]);
    expect(problem).toMatch(/^--callback-secrets-file must be/);
    expect(problem).not.toContain("c2hvcnQ");
    expect(problemsOf([...argv, "--callback-secrets-file", dir])[0]).toContain("cannot be read");
    rmSync(dir, { recursive: true });
  });

  test("a leader that stops for 500 ms stays leader, and a dead one is replaced within 1.5 s", () => {
    const { node } = parseConfig({ argv: required, env: {} });
    const heartbeatMs = node.heartbeatTicks * node.tickMs;
    const patienceMs = node.electionTicks * node.tickMs;
    expect(patienceMs).toBeGreaterThanOrEqual(500 + heartbeatMs);
    expect(2 * patienceMs + heartbeatMs).toBeLessThan(1500);
  });

  test("flags win over variables, and --flag=value is --flag value", () => {
    const env = { SLCT_ELECTION_TIMEOUT_MS: "900", SLCT_TICK_MS: "10", PATH: "/bin" };
    const { node } = parseConfig({ argv: [...required, "--election-timeout-ms=1200"], env });
    expect(node).toMatchObject({ tickMs: 10, electionTicks: 120, heartbeatTicks: 10 });
  });

  test.each([
    [[], 86_400_000],
    [["--attempts-max", "10"], 86_400_000],
    [["--attempts-max", "3", "--callback-retry-ms", "5000"], 5000],
    [["--callback-retry-ms", "0"], 0],
  ])("with %j, a failing callback is tried for %s ms", (flags, retryMs) => {
    const { node } = parseConfig({ argv: [...required, ...flags], env: {} });
    expect(node.settings.callbackRetryMs).toBe(retryMs);
  });

  test("times are rounded up to whole ticks", () => {
    const { node } = parseConfig({ argv: [...required, "--tick-ms", "40", "--election-timeout-ms", "610"], env: {} });
    expect(node).toMatchObject({ electionTicks: 16, heartbeatTicks: 3 });
  });

  test("a limit that no log entry can reach is lowered with a warning", () => {
    const flags = ["--body-bytes-max", String(64 << 20), "--callback-response-bytes-max", String(64 << 20)];
    const { node, api, warnings } = parseConfig({ argv: [...required, ...flags], env: {} });
    expect([api.limits.bodyBytesMax, node.callback.responseBytesMax]).toEqual([entryBytesMax, entryBytesMax]);
    expect(warnings.map((warning) => warning.split(" ", 1)[0])).toEqual([
      "--body-bytes-max",
      "--callback-response-bytes-max",
    ]);
    expect(parseConfig({ argv: required, env: {} }).warnings).toEqual([]);
  });

  test("members are separated by commas or white space", () => {
    const { node } = parseConfig({ argv: [...required, "--members", members], env: {} });
    expect(node.members).toEqual([
      { id: "n1", peer: "127.0.0.1:9001", api: "http://127.0.0.1:8081" },
      { id: "n2", peer: "[::1]:9002", api: "http://[::1]:8082" },
      { id: "n3", peer: "db-3.internal:9003", api: "https://db-3.internal" },
    ]);
    expect(node.join).toBe(false);
  });

  test.each<[string, string[]]>([
    ["", []],
    ["--host localhost --members n1=[::1]:1=http://h", []],
    ["--host 0.0.0.0", ["--tokens-file"]],
    ["--host 127.example.com", ["--tokens-file"]],
    ["--host :: --members n1=n1.internal:1=http://h", ["--tokens-file", "--peer-key-file"]],
    ["--members n1=127.0.0.1:1=http://h --peer-listen 0.0.0.0:1", ["--peer-key-file"]],
    ["--members n1=10.0.0.1:1=http://h --peer-listen 127.0.0.1:1", []],
    ["--host :: --members n1=10.0.0.1:1=http://h --tokens-file t --peer-key-file k", []],
    ["--host :: --members n1=10.0.0.1:1=http://h --open", []],
  ])("a node with %j lacks %j", (flags, lacking) => {
    const { exposures, node } = parseConfig({ argv: [...required, ...flags.split(" ").filter(Boolean)], env: {} });
    expect(exposures.map((text) => /Give (\S+),/.exec(text)?.[1])).toEqual(lacking);
    expect(node.peerTls).toBe("require");
  });

  test("a host of IPv6 has brackets in URLs only", () => {
    for (const host of ["::1", "[::1]"]) {
      const { node, api } = parseConfig({ argv: [...required, "--host", host], env: {} });
      expect([api.host, node.members[0]?.api]).toEqual(["::1", "http://[::1]:8081"]);
    }
  });

  test("variables that Kubernetes makes for services are no options", () => {
    const service = (name: string) => ({
      [`${name}_SERVICE_HOST`]: "10.96.12.7",
      [`${name}_SERVICE_PORT`]: "8081",
      [`${name}_SERVICE_PORT_HTTP`]: "8081",
      [`${name}_PORT`]: "tcp://10.96.12.7:8081",
      [`${name}_PORT_8081_TCP`]: "tcp://10.96.12.7:8081",
      [`${name}_PORT_8081_TCP_PROTO`]: "tcp",
      [`${name}_PORT_8081_TCP_PORT`]: "8081",
      [`${name}_PORT_8081_TCP_ADDR`]: "10.96.12.7",
    });
    const env = { ...service("SLCT"), ...service("SLCT_API") };
    expect(parseConfig({ argv: required, env }).api.port).toBe(8081);
    expect(problemsOf(required, { ...env, SLCT_API_PORT: "8081" })).toEqual(["SLCT_API_PORT is not a known variable"]);
  });

  test.each([
    [["--join"], {}, true],
    [["--join=yes"], {}, true],
    [["--join=no"], { SLCT_JOIN: "yes" }, false],
    [[], { SLCT_JOIN: "yes" }, true],
  ])("a flag without a value: %j %j", (flags, env, expected) => {
    const argv = [...required, ...flags, "--members", members];
    expect(parseConfig({ argv, env }).node.join).toBe(expected);
  });
});

describe("problems", () => {
  test("one message lists all of them", () => {
    const argv = ["--id", "n 1", "--speed", "9", "--port", "seven", "--port", "8", "stray", "--tick-ms"];
    const env = { SLCT_COLOUR: "red", SLCT_LOG_LEVEL: "loud", SLCT_CALLBACK_SLOTS: "0" };
    expect(problemsOf(argv, env)).toMatchInlineSnapshot(`
      [
        "SLCT_COLOUR is not a known variable",
        "--speed is not a known flag",
        ""9" belongs to no flag",
        "--port is given twice",
        ""stray" belongs to no flag",
        "--tick-ms has no value",
        "--id must be 1–64 letters, digits, dots, dashes or underscores; it is "n 1"",
        "--cluster-id (or SLCT_CLUSTER_ID) is missing: ID of the cluster; nodes of other clusters cannot connect",
        "--data-dir (or SLCT_DATA_DIR) is missing: directory for the log and the records of this node; created if missing",
        "SLCT_LOG_LEVEL must be one of trace, debug, info, warn, error, fatal, silent; it is "loud"",
      ]
    `);
  });

  test.each([
    [["--port", "65536"], "--port must be a whole number in 0–65535"],
    [["--port", "-1"], "--port must be a whole number in 0–65535"],
    [["--port", "1e3"], "--port must be a whole number"],
    [["--port="], "--port must be a whole number"],
    [["--callback-jitter", "1.5"], "--callback-jitter must be a number in 0–1"],
    [["--callback-secrets", "whsec_c2hvcnQ="], "whsec_"],
    [["--callback-secrets", ""], "callbacks are signed"],
    [["--members", "n1"], "id=host:port=url"],
    [["--members", "n1=host:0=http://h"], "id=host:port=url"],
    [["--members", "n2=h:1=http://h"], 'does not name this node, "n1"'],
    [["--members", "n1=h:1=http://h,n1=h:2=http://h"], "names an ID twice"],
    [["--members", "n1=h:1=http://h,n2=h:1=http://h"], "names a peer address twice"],
    [["--join"], "--members must name this node when it joins"],
    [["--join=maybe", "--members", "n1=h:1=http://h"], "--join must be yes or no"],
    [["--callback-allow", "127.0.0.1:8080"], "--callback-allow must be a list of hosts, IP addresses and networks"],
    [["--tick-mss=5"], "--tick-mss is not a known flag; use --tick-ms"],
    [["--peer-listen", "7001"], "--peer-listen must be host:port"],
    [["--peer-tls", "require"], "--peer-key-file is missing"],
    [["--heartbeat-ms", "20"], "--heartbeat-ms (20) must be at least --tick-ms (25)"],
    [["--heartbeat-ms", "200"], "--election-timeout-ms (600) must be at least 4 times --heartbeat-ms (200)"],
    [["--body-bytes-soft", "5000000"], "--body-bytes-max (4194304) must be at least --body-bytes-soft (5000000)"],
    [["--callback-timeout-ms", "30000"], "must be below --callback-lease-ms (30000)"],
  ])("%j", (extra, problem) => {
    const argv = [...required];
    if (extra[0] === "--callback-secrets") argv.splice(-2);
    const problems = problemsOf([...argv, ...extra]);
    expect(problems).toHaveLength(1);
    expect(problems[0]).toContain(problem);
  });
});

test("no message shows a secret", () => {
  const argv = [...required.slice(0, -2), "--callback-secret", secret, "--port", secret];
  for (const wrong of [`"${secret}"`, `x${secret}`, secret.slice(0, 20), "c2VjcmV0", "c2VjcmV0, whsec_c2VjcmV0"]) {
    const said = problemsOf(argv, { SLCT_CALLBACK_SECRETS: wrong }).join();
    expect(said).toMatch(
      /--callback-secret is not a known flag; use --callback-secrets.*SLCT_CALLBACK_SECRETS must be/s,
    );
    expect(said).not.toMatch(/BwcH|c2Vj/);
  }
});

test("quotes that were kept are named", () => {
  expect(problemsOf(required, { SLCT_PORT: '"8090"' })[0]).toContain('it is "\\"8090\\""; remove the quotes around it');
});

describe("pages", () => {
  const names = Object.keys(options) as OptionName[];

  test("every default is a legal value of its option", () => {
    for (const name of names) {
      const option = options[name];
      if ("default" in option && option.default !== undefined)
        expect(() => option.read(option.default ?? ""), name).not.toThrow();
    }
  });

  test("--help names every option with its variable's rule, default and unit", () => {
    const help = helpText();
    for (const name of names) expect(help).toMatch(new RegExp(`^--${flagOf(name)} +\\S`, "m"));
    expect(help).toMatch(/^--election-timeout-ms +600 +ms /m);
  });

  test("W20 the flags that --help calls required are enough, and each is needed", () => {
    const flags = required.filter((word) => word.startsWith("--"));
    expect(helpText().match(/^\S+(?= +\(required\))/gm)).toEqual(flags);
    expect(problemsOf(required)).toEqual([]);
    for (const flag of flags) {
      expect(problemsOf(required.toSpliced(required.indexOf(flag), 2))).toEqual([expect.stringContaining(flag)]);
    }
  });

  test("docs/configuration.md is up to date (REWRITE=1 rewrites it)", () => {
    const file = join(import.meta.dirname, "..", configurationFile);
    if (process.env["REWRITE"] === "1") writeFileSync(file, configurationPage());
    expect(readFileSync(file, "utf8")).toBe(configurationPage());
    expect(configurationPage()).toContain(`\`${variableOf("electionTimeoutMs")}\` | \`600\` | ms`);
  });
});
