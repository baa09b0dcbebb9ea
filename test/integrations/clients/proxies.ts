/**
 * nginx and HAProxy before a cluster, with the settings of deploy/.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { shipped, withHttps } from "../../deploy/files.ts";
import { waitFor } from "../../e2e/harness.ts";

export const proxies = ["nginx", "haproxy"] as const;
export type ProxyName = (typeof proxies)[number];

export interface Proxy {
  readonly url: string;
  /** What it says of its own errors. */
  errors(): string;
  stop(): Promise<void>;
}

interface Front {
  /** For its files. */
  readonly dir: string;
  readonly port: number;
  /** host:port of each node. */
  readonly nodes: readonly string[];
  /** The nodes speak HTTPS, with certificates of the authority in this file. */
  readonly caFile?: string;
}

export async function startProxy(name: ProxyName, front: Front): Promise<Proxy> {
  mkdirSync(front.dir, { recursive: true });
  const file = join(front.dir, `${name}.conf`);
  writeFileSync(file, name === "nginx" ? nginxConf(front) : haproxyConf(front));
  const child: ChildProcess =
    name === "nginx"
      ? spawn("nginx", ["-p", front.dir, "-c", file, "-e", join(front.dir, "error.log")], { stdio: "ignore" })
      : spawn("haproxy", ["-db", "-q", "-f", file], { stdio: "ignore" });
  const url = `http://127.0.0.1:${front.port}`;
  await waitFor(`${name} to respond`, () =>
    fetch(`${url}/healthz`).then(
      ({ ok }) => ok,
      () => false,
    ),
  );
  const log = join(front.dir, "error.log");
  return {
    url,
    errors: () => (existsSync(log) ? readFileSync(log, "utf8") : ""),
    stop: async () => {
      const ended = once(child, "exit");
      child.kill("SIGTERM");
      await ended;
    },
  };
}

/** A file of deploy/ with the addresses of this test. In a cluster of one, that node stands for all three. */
function adapted(file: string, { port, nodes, caFile }: Front): string {
  return (caFile === undefined ? shipped(file) : withHttps(file, caFile))
    .replace(/:?8080/, `127.0.0.1:${port}`)
    .replace(/10\.0\.0\.(\d):8081/g, (_, n: string) => nodes[(Number(n) - 1) % nodes.length] ?? "");
}

function nginxConf(front: Front): string {
  const { dir } = front;
  const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) => `${kind}_temp_path ${dir}/${kind};`);
  return `
# Its workers must be able to read the page.
user root; daemon off; pid ${dir}/nginx.pid;
events {}
http {
  access_log off; ${paths.join(" ")}
  ${adapted("nginx.conf", front).replace("location / {", `location = /page.html { root ${dir}; } $&`)}
}
`;
}

function haproxyConf(front: Front): string {
  // Only root can change the user.
  return adapted("haproxy.cfg", front).replace(/^ +(user|group) .*$/gm, "");
}
