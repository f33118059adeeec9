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
}

export interface Server {
  /** Such as `http://127.0.0.1:41234`. */
  endpoint: string;
  /** The argument for `new DynamoDBClient()`. */
  config: { endpoint: string; region: string; credentials: { accessKeyId: string; secretAccessKey: string } };
  /** Put the tables back to the seed. */
  reset(): Promise<void>;
  /** Resolves when the server has ended. */
  stop(): Promise<void>;
}

/** Start a server in memory, on a free port. It does not keep this process alive, and ends with it. */
export function start(options?: Options): Promise<Server>;

/** Reset the server that was started last and is still running, such as that of `perilune/jest` or `perilune/vitest`. */
export function reset(): Promise<void>;

/** Stop that server, if there is one. */
export function stop(): Promise<void>;
