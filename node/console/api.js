// Requests to the node that serves the page.

/**
 * @typedef {object} Session
 * @property {boolean} users Whether the cluster has users.
 * @property {string | null} user
 * @property {string[]} rights
 */

/**
 * A page module exports `mount(root, context)`, which fills the empty `root`.
 * @typedef {object} PageContext
 * @property {AbortSignal} signal Aborted when the viewer leaves the page.
 * @property {Session} session
 * @property {URLSearchParams} params The query of `#/page?query`.
 */

const RETRY_MS = 1000;
const RETRIES_LIMITED = 10;
const RETRIES_LOST = 2;

/** A failed request. The status is 0 if no response arrived. */
export class ApiError extends Error {
  /** @param {number} status @param {string} code @param {string} message */
  constructor(status, code, message, maybeExecuted = false) {
    super(message);
    this.status = status;
    this.code = code;
    this.maybeExecuted = maybeExecuted;
  }
}

/**
 * The URL of one of the node's paths, such as `/v1/kv`. It is relative to the
 * page, because a proxy may publish the node under a path prefix.
 * @param {string} path
 */
export function urlOf(path) {
  return `..${path}`;
}

/**
 * Like fetch(), but throws an ApiError unless the status is 2xx. A 401 also
 * raises the window's `unauthenticated` event, which opens the login form.
 * @param {string} path @param {RequestInit} [options]
 */
export async function request(path, options = {}) {
  const writes = !["GET", "HEAD"].includes(options.method ?? "GET");
  const response = await fetch(urlOf(path), options).catch((error) => {
    if (error.name === "AbortError") throw error;
    const message = `${location.host} does not respond.`;
    throw new ApiError(0, "UNREACHABLE", message, writes);
  });
  if (response.ok) return response;
  const { status } = response;
  if (status === 401) window.dispatchEvent(new Event("unauthenticated"));
  const { error } = await response.json().catch(() => ({}));
  // A proxy's error does not tell whether the request reached the node.
  if (!error)
    throw new ApiError(status, "", `HTTP ${status}`, writes && status >= 500);
  if (typeof error === "string")
    throw new ApiError(status, error.split(" ")[0], error, status === 504);
  throw new ApiError(status, error.code, error.message, error.maybe_executed);
}

/**
 * Like request(), but retries if the user's limits refuse the request, or the
 * reply to a write is lost. The request must be safe to repeat.
 * @param {string} path @param {RequestInit} options
 */
export async function requestWithRetries(path, options) {
  for (let limited = 0, lost = 0; ;) {
    try {
      return await request(path, options);
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      const fromNode = error.status && error.code;
      const retry = error.status === 429 ? ++limited <= RETRIES_LIMITED
        : error.maybeExecuted && !fromNode && ++lost <= RETRIES_LOST;
      error.maybeExecuted ||= lost > 0;
      if (!retry) throw error;
    }
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }
}

/**
 * Sends a request that may write data. It carries an idempotency key, because
 * browsers resend a request if its connection breaks.
 * @param {string} path
 * @param {RequestInit & {headers: Record<string, string>}} options
 */
export async function requestOnce(path, options) {
  // crypto.randomUUID() is missing on pages without TLS.
  const key = crypto.getRandomValues(new Uint32Array(4)).join("-");
  const headers = { ...options.headers, "Idempotency-Key": key };
  return requestWithRetries(path, { ...options, headers });
}

/** @param {string} path @param {AbortSignal} [signal] */
export async function getJson(path, signal) {
  return (await request(path, { signal })).json();
}

/** @param {string} path @param {unknown} value @param {AbortSignal} [signal] */
export function postJson(path, value, signal) {
  const headers = { "Content-Type": "application/json" };
  const body = JSON.stringify(value);
  return request(path, { method: "POST", headers, body, signal });
}

/**
 * Stores a page's state in the URL, without mounting the page again.
 * @param {Record<string, string>} params Empty values are left out.
 */
export function setParams(params) {
  const pairs = Object.entries(params).filter(([, value]) => value);
  const query = pairs.length ? `?${new URLSearchParams(pairs)}` : "";
  const page = location.hash.split("?")[0] || "#/";
  history.replaceState(null, "", page + query);
}
