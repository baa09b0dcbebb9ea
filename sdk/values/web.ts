/**
 * Types of the platform, as the program that uses the SDK knows them: from `lib.dom`, `@types/node`, or its own runtime.
 *
 * A program without any of them gets `any`. Without these names, its compiler would not find them in the declarations of the
 * SDK. So public signatures take these types from here.
 */
/* eslint-disable @typescript-eslint/ban-ts-comment -- the errors are in programs without these types, not here */

// eslint-disable-next-line @typescript-eslint/no-explicit-any -- there is no other type for what is unknown and yet usable
type Known<T> = 0 extends 1 & T ? any : T;

/** @ts-ignore */
export type AbortSignal = Known<globalThis.AbortSignal>;
/** @ts-ignore */
export type ByteStream = Known<globalThis.ReadableStream<Uint8Array>>;
/** @ts-ignore */
export type Headers = Known<globalThis.Headers>;
/** @ts-ignore */
export type Request = Known<globalThis.Request>;
/** @ts-ignore */
export type RequestInit = Known<globalThis.RequestInit>;
/** @ts-ignore */
export type Response = Known<globalThis.Response>;
