// SPDX-License-Identifier: MIT

export interface Options {
  /** The file or folder with the tables and items that the server starts with. */
  seed?: string;
  /** The folder of Lua modules. */
  scripts?: string;
  /** Further flags of `perilune local`. */
  flags?: string[];
  /** Another `perilune` than the one in this package. */
  program?: string;
  /** Do not print the server's warnings and errors, nor what Lua prints. `log()` still has them. */
  quiet?: boolean;
}

/** The member `perilune` of a package.json, for `perilune/jest` and `perilune/vitest`. Paths begin at that file. */
export interface ProjectOptions extends Options {
  /** Unset `AWS_PROFILE`, so that the AWS SDK needs no login. */
  ignoreProfile?: boolean;
}

export interface CallOptions {
  /** The `Idempotency-Key`: a repeat of a successful call writes nothing, and gets the first result. */
  token?: string;
  /** For how long the procedure's `db:wait` may wait. It is rounded up to whole seconds. */
  waitMs?: number;
}

export interface SettleOptions {
  /** 30,000 by default. */
  timeout_ms?: number;
  /** Keep waiting while a failed trigger or migration is retried. */
  retries?: boolean;
}

export interface Failure {
  kind: "throttling" | "unprocessed" | "conflict" | "error" | "error_after_write" | "delay";
  /** Such as `PutItem`, or `CALL` for procedures. By default, any call that reads or writes items. */
  operation?: string;
  /** Only calls that name this table. */
  table?: string;
  /** How many calls fail: 1 by default. Each retry of an SDK is a call. */
  times?: number;
  /** For `unprocessed`: how many items of a batch, by default half. */
  items?: number;
  /** For `delay`: how long the answer is held back. */
  delay_ms?: number;
}

export interface Server {
  /** Such as `http://127.0.0.1:41234`. */
  endpoint: string;
  /** The argument for `new DynamoDBClient()`. */
  config: { endpoint: string; region: string; credentials: { accessKeyId: string; secretAccessKey: string } };
  /** Call a procedure, and resolve to its result. An error has the server's `code` and `message`, and the HTTP `status`. */
  call<Result = any>(name: string, args?: object, options?: CallOptions): Promise<Result>;
  /** Wait until triggers, indexes and migrations have caught up. Rejects with the error of a trigger that waits for a retry. */
  settle(options?: SettleOptions): Promise<void>;
  /** Move the clock forward, and wait for the expiry, jobs and triggers that are due. Resolves to the time in seconds since 1970. */
  advance(seconds: number): Promise<number>;
  /** Make the next matching calls fail. */
  failNext(failure: Failure): Promise<void>;
  /** The server's log since the last reset, up to its last million characters. Call `settle()` first. */
  log(): string;
  /** Put the tables back to the seed, and clear the log and the failures that were asked for. */
  reset(): Promise<void>;
  /** Resolves when the server has ended. */
  stop(): Promise<void>;
}

/** Start a server in memory, on a free port. It does not keep this process alive, and ends with it. */
export function start(options?: Options): Promise<Server>;

/** Reset the server that was started last and is still running, such as that of `perilune/jest` or `perilune/vitest`. */
export function reset(): Promise<void>;

/** Call a procedure of that server. */
export const call: Server["call"];

/** Wait until that server's triggers, indexes and migrations have caught up. */
export const settle: Server["settle"];

/** Move that server's clock forward, until the next reset. */
export const advance: Server["advance"];

/** Make the next matching calls of that server fail. */
export const failNext: Server["failNext"];

/** That server's log since the last reset. */
export const log: Server["log"];

/** Stop that server, if there is one. */
export function stop(): Promise<void>;
