// SPDX-License-Identifier: MIT

export interface Key {
  id: string;
  secret: string;
}

export interface Options {
  /**
   * The HTTP ports of one region's nodes, such as
   * `https://db1.example.com:8000`.
   */
  endpoints: string | readonly string[];
  /** The access key that signs each request. */
  key?: Key;
  /**
   * The time for a call or read with all its retries: 30,000 by default, and at
   * most 300,000.
   */
  timeoutMs?: number;
  /**
   * The time after which a silent endpoint is left for the next one: 10,000 by
   * default.
   */
  attemptTimeoutMs?: number;
  /**
   * Sends the requests, in place of `node:http` in Node.js and the global
   * `fetch` elsewhere. It should close its connection when `init.signal` aborts.
   */
  fetch?: (url: string, init: FetchInit) => Promise<FetchResponse>;
}

/** For a browser or a phone, which has a session instead of an access key. */
export interface GatewayOptions extends Pick<
  Options,
  "timeoutMs" | "attemptTimeoutMs"
> {
  /** The public ports of one region's nodes, such as `location.origin`. */
  gateway: string | readonly string[];
  /**
   * Is asked for a new session after a 401, once for all requests together.
   * They then go on with it. If it gives none, they fail.
   */
  renew?: () => string | null | undefined | Promise<string | null | undefined>;
}

export interface FetchResponse {
  status: number;
  /** With its `Date`, signatures work although this machine's clock is wrong. */
  headers?: { get(name: string): string | null };
  text(): Promise<string>;
}

export interface FetchInit {
  method: "POST";
  headers: Record<string, string>;
  body: string;
  redirect: "manual";
  signal: AbortSignal;
}

export interface ReadOptions {
  signal?: AbortSignal;
  timeoutMs?: number;
}

export interface CallOptions extends ReadOptions {
  /**
   * Up to 36 visible ASCII characters. By default, each call gets a new token. An earlier call may have used a token
   * that you give, so an outage or a refused key is then an UnknownOutcome too.
   */
  token?: string;
  /**
   * How long the procedure's `db:wait` may wait. It is added to the timeout,
   * and the sum is at most 300,000.
   */
  waitMs?: number;
}

export interface SubscribeOptions {
  /** Closes the subscription. */
  signal?: AbortSignal;
  /**
   * Gets the error when no endpoint answers, and `undefined` when one does
   * again. By default, the console gets a warning.
   */
  onOutage?: (error: PeriluneError | undefined) => void;
  /**
   * Gets each refusal of the procedure, and the loop goes on. By default, the
   * loop throws it.
   */
  onRefusal?: (refusal: Refusal) => unknown;
}

/**
 * Yields the current result, and then each different one. A slow consumer gets
 * only the newest. Leaving the loop closes it.
 */
export interface Subscription<Result> extends AsyncIterableIterator<Result> {
  /**
   * Reads again, and resolves to a result that includes all earlier writes. The
   * loop gets it too, if it is different. A refusal is thrown.
   */
  refresh(): Promise<Result>;
  /** Ends the loop without an error. */
  close(): void;
}

export interface Client<Paths = Untyped> {
  /** Calls a procedure, which takes effect at most once. */
  call<Name extends NameOf<Paths>>(
    name: Name,
    ...rest: Rest<Paths, Name, CallOptions>
  ): Promise<ResultOf<Paths, Name>>;
  /**
   * Calls a procedure that only reads. That needs no token, so the server
   * writes nothing.
   */
  read<Name extends NameOf<Paths>>(
    name: Name,
    ...rest: Rest<Paths, Name, ReadOptions>
  ): Promise<ResultOf<Paths, Name>>;
  /**
   * Follows a procedure that only reads. Subscriptions with equal names and
   * arguments share one request.
   */
  subscribe<Name extends NameOf<Paths>>(
    name: Name,
    ...rest: Rest<Paths, Name, SubscribeOptions>
  ): Subscription<ResultOf<Paths, Name>>;
}

export interface GatewayClient<Paths = Untyped> extends Client<Paths> {
  /**
   * The result of `db:open_session`. Assigning it restarts the subscriptions.
   * A call that is under way, or in doubt, keeps its old session.
   */
  get session(): string | undefined;
  set session(value: string | null | undefined);
}

/**
 * Sends nothing yet. `Paths` is the type `paths` that openapi-typescript makes
 * from the output of `perilune openapi`.
 */
export function connect<Paths = Untyped>(options: Options): Client<Paths>;
export function connect<Paths = Untyped>(
  options: GatewayOptions,
): GatewayClient<Paths>;

/** Unless it is an UnknownOutcome, the call has not committed. */
export class PeriluneError extends Error {
  /**
   * The server's code, or `ConnectionException`, `TimeoutException`,
   * `CancelledException` or `ProtocolException`.
   */
  code: string;
  /** The HTTP status, if there was a response. */
  status?: number;
}

/**
 * The procedure, a condition or a rule of a table said no. If `perilune.refuse`
 * was given a code, `code` is that one.
 */
export class Refusal extends PeriluneError {
  name: "Refusal";
  data?: any;
  /** The value that a unique index has refused. */
  duplicate?: { table: string; index: string; key: Record<string, unknown> };
}

/**
 * The call may have committed, or may still commit. It is safe to repeat it
 * with `token`, if that ends within ten minutes of its start.
 */
export class UnknownOutcome extends PeriluneError {
  token: string;
  /** The last error. */
  cause: PeriluneError;
}

/**
 * A number whose digits a JavaScript number would change. Arithmetic throws, so
 * give its text to BigInt or a decimal library.
 */
export class ExactNumber {
  constructor(text: string);
  readonly text: string;
  toString(): string;
  toJSON(): string;
}

type Json<Value> = { content: { "application/json": Value } };
type Route<Args, Result> = {
  post: { requestBody: Json<Args>; responses: { 200: Json<Result> } };
};
type Untyped = Record<`/call/${string}`, Route<any, any>>;
type RouteOf<Paths, Name extends string> = Paths[`/call/${Name}` & keyof Paths];
type Rest<Paths, Name extends string, More> =
  {} extends ArgsOf<Paths, Name>
    ? [args?: ArgsOf<Paths, Name>, options?: More]
    : [args: ArgsOf<Paths, Name>, options?: More];

/** The document describes JSON, in which sets and binary values are objects. */
type Decoded<Value, Wide = never> = unknown extends Value
  ? Value
  : Value extends number
    ? number extends Value
      ? number | Wide
      : Value
    : Value extends { $binary: string }
      ? Uint8Array
      : Value extends { $set: (infer Element)[] }
        ? Set<Decoded<Element, Wide>>
        : { [Field in keyof Value]: Decoded<Value[Field], Wide> };

export type NameOf<
  Paths,
  Path = keyof Paths,
> = Path extends `/call/${infer Name}` ? Name : never;
export type ArgsOf<Paths, Name extends string> =
  RouteOf<Paths, Name> extends Route<infer Args, unknown>
    ? Decoded<Args, bigint | ExactNumber>
    : never;
/**
 * Its numbers are typed as `number`, although one with more than 15 digits can
 * arrive as an ExactNumber.
 */
export type ResultOf<Paths, Name extends string> =
  RouteOf<Paths, Name> extends Route<unknown, infer Result>
    ? Decoded<Result>
    : never;

export {};
