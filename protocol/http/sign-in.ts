/** What a node tells about the sign-in of people (docs/sign-in.md). */

/** How people sign in. It has no secret. */
export interface SignInOut {
  /** The URL of the OpenID Connect issuer. Null if the node accepts only the tokens of its file. */
  readonly Issuer: string | null;
  /** The ID of the public client, which must be the audience of an ID token. */
  readonly Client?: string;
  /** The scopes to ask for, if the tokens file names them. */
  readonly Scope?: string;
  /** A client compares it before it sends a stored sign-in. */
  readonly ClusterID?: string;
}
