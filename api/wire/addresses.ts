/**
 * Names and addresses of members. The command line and the API check them in the same way.
 */

export const memberIdPattern = /^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/;

/** `host:port`, `[v6]:port` */
export function isPeerAddress(text: string): boolean {
  const [, host = "", port = ""] = /^(.+):(\d{1,5})$/.exec(text) ?? [];
  return /^(\[[0-9A-Fa-f:.]+\]|[A-Za-z0-9._-]{1,253})$/.test(host) && Number(port) > 0 && Number(port) <= 65_535;
}

/** The base URL of an API without trailing slashes; undefined if it is not one. */
export function baseUrl(text: string): string | undefined {
  return /^https?:\/\//.test(text) && text.length <= 1024 && URL.canParse(text) ? text.replace(/\/+$/, "") : undefined;
}

/** A host as in a URL: an IPv6 address has brackets there. */
export function urlHost(host: string): string {
  return host.includes(":") ? `[${host}]` : host;
}

/** The address of a client. A port for both families reports one of IPv4 as `::ffff:10.0.0.1`. */
export function addressOf({ remoteAddress }: { readonly remoteAddress?: string | undefined }): string | undefined {
  return remoteAddress?.replace(/^::ffff:(?=\d+\.)/, "");
}
