// SPDX-License-Identifier: MIT
// The errors, and what each of them says about a retry.
import { decode } from "./values.js";

const REFUSED = [
  "WriteRejectedException",
  "ConditionalCheckFailedException",
  "TransactionCanceledException",
];

/** The errors after which a request is repeated, and what else they say. */
const TRANSIENT = new Map([
  ["ProvisionedThroughputExceededException", {}],
  ["ThrottlingException", {}],
  ["TransactionConflictException", {}],
  ["TransactionInProgressException", { mayHaveRun: true }],
  ["NotLeaderException", { blamesNode: true }],
  ["RequestLimitExceeded", { blamesNode: true }],
  ["InternalServerError", { blamesNode: true, mayHaveRun: true }],
  ["ServiceUnavailable", { blamesNode: true, mayHaveRun: true }],
]);

const PROXY_HINT =
  "If the secret is right, a proxy may have changed the header Host or the path.";

export class PeriluneError extends Error {
  name = "PeriluneError";

  /**
   * @param {string} code
   * @param {string} message
   * @param {{ status?: number, cause?: unknown }} [details]
   */
  constructor(code, message, details = {}) {
    super(message, details);
    this.code = code;
    this.status = details.status;
  }
}

export class Refusal extends PeriluneError {
  name = /** @type {const} */ ("Refusal");

  /**
   * @param {{ code?: string, message: string, data?: unknown, duplicate?: unknown }} json
   * @param {number} [status]
   */
  constructor(
    { code = "WriteRejectedException", message, data, duplicate },
    status,
  ) {
    super(code, message, { status });
    this.data = decode(data);
    this.duplicate = decode(duplicate);
  }
}

export class UnknownOutcome extends PeriluneError {
  name = "UnknownOutcome";

  /**
   * @param {string} token
   * @param {PeriluneError} cause
   */
  constructor(token, cause) {
    super(
      "UnknownOutcomeException",
      `the call may have taken effect: ${cause.message}`,
      { cause },
    );
    this.token = token;
  }
}

/**
 * @typedef {object} Failure of one attempt
 * @property {PeriluneError} error
 * @property {boolean} [mayRetry]
 * @property {boolean} [mayHaveRun]
 * @property {boolean} [blamesNode] another node may do better
 * @property {boolean} [correctsClock] the next attempt has a better time
 * @property {boolean} [lacksSession] at a gateway, which did not have the token either
 * @property {number} [timeMs] the database's, at which it did not have the token
 */

/**
 * Whether the failure is about the call itself. An outage or a refused key says
 * nothing about an earlier use of its token.
 * @param {Failure} failure
 */
export const isConclusive = ({ error, mayRetry, lacksSession }) =>
  !mayRetry &&
  error.code !== "ProtocolException" &&
  (lacksSession || ![undefined, 401, 403, 507].includes(error.status));

/** @param {unknown} [cause] */
export const cancellation = (cause) =>
  new PeriluneError("CancelledException", "the request was cancelled", {
    cause,
  });

/**
 * @param {URL} url
 * @param {number} status
 * @param {any} json
 * @returns {Failure}
 */
export function responseFailure(url, status, json) {
  const name = json?.code ?? json?.__type;
  if (
    typeof name !== "string" ||
    !/(Exception|Error|Exceeded|Unavailable)$/.test(name) ||
    status === 502 ||
    status === 504
  ) {
    const message =
      status === 413
        ? `${url.origin} sent status 413: the request is too large`
        : `${url.origin} sent status ${status} without an answer of Perilune`;
    const error = new PeriluneError("ProtocolException", message, { status });
    const mayRetry = status >= 500 || status === 408 || status === 429;
    const mayHaveRun = status < 400 || status >= 500;
    return { error, mayRetry, mayHaveRun, blamesNode: mayRetry };
  }
  const code = name.replace(/.*#/, "");
  if (REFUSED.includes(code)) {
    return { error: new Refusal({ ...json, ...json.refusal }, status) };
  }
  let message = json.message ?? code;
  if (code === "InvalidSignatureException") {
    message += `\n${PROXY_HINT}`;
  }
  const error = new PeriluneError(code, message, { status });
  if (code === "DeadlineExceededException") {
    return { error, mayRetry: true, correctsClock: true, timeMs: json.time_ms };
  }
  // With this status, the node has no free connection.
  if (code === "LimitExceededException" && status === 503) {
    return { error, mayRetry: true, blamesNode: true };
  }
  return { error, mayRetry: TRANSIENT.has(code), ...TRANSIENT.get(code) };
}

/**
 * @param {URL} url
 * @param {unknown} [reason] of the signal that has ended the attempt
 * @returns {Failure}
 */
export function timeoutFailure(url, reason) {
  const message = `${url.origin} did not answer in time`;
  const error = new PeriluneError("TimeoutException", message);
  const mayHaveRun = !isUnsent(reason);
  return { error, mayRetry: true, mayHaveRun, blamesNode: true };
}

/**
 * The end of a call's time, when no attempt's error is to blame.
 * @param {boolean} isInDoubt
 * @returns {Failure}
 */
export function callTimeoutFailure(isInDoubt) {
  const message = isInDoubt
    ? "an attempt got no answer, and the call has timed out"
    : "the call has timed out";
  return { error: new PeriluneError("TimeoutException", message) };
}

/**
 * Only Node.js says at which step a request failed. Elsewhere, any request may
 * have been sent.
 * @param {any} cause
 * @returns {boolean}
 */
function isUnsent(cause) {
  return (
    cause?.isUnsent ??
    cause?.errors?.every(isUnsent) ??
    (["connect", "getaddrinfo"].includes(cause?.syscall) ||
      /CERT|UNABLE_TO_VERIFY|CONNECT_TIMEOUT/.test(cause?.code))
  );
}

/**
 * @param {URL} url
 * @param {any} thrown by fetch
 * @returns {Failure}
 */
export function connectionFailure(url, thrown) {
  const cause = thrown?.cause ?? thrown;
  const error = new PeriluneError(
    "ConnectionException",
    `${url.origin}: ${cause?.message || cause?.code}`,
    { cause },
  );
  return {
    error,
    mayRetry: true,
    mayHaveRun: !isUnsent(cause),
    blamesNode: true,
  };
}

/** @param {any} answer of /read */
export const resultOrRefusal = (answer) =>
  answer.refusal ? new Refusal(answer.refusal) : decode(answer.result);
