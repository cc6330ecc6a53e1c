// Repeats a request while the browser tab is visible.

import { ApiError, getJson } from "./api.js";

const TIMEOUT_MS = 5000;

/**
 * The last data stays available when a later request fails.
 * @template T
 * @typedef {{data?: T, error?: Error}} Polled
 */

/**
 * Calls `report` after each attempt, until `signal` is aborted. At most one
 * request is outstanding.
 * @template T
 * @param {() => string} path
 * @param {number} intervalMs @param {AbortSignal} signal
 * @param {(state: Polled<T>) => void} report
 */
export function poll(path, intervalMs, signal, report) {
  /** @type {Polled<T>} */
  let state = {};
  let timer = 0;
  let busy = false;

  async function attempt() {
    clearTimeout(timer);
    if (busy || document.hidden || signal.aborted) return;
    busy = true;
    try {
      state = { data: await getJson(path(), AbortSignal.timeout(TIMEOUT_MS)) };
    } catch (cause) {
      const error = cause instanceof ApiError ? cause
        : new ApiError(0, "UNREACHABLE", "The response is incomplete.");
      state = { data: state.data, error };
    }
    busy = false;
    if (signal.aborted) return;
    timer = setTimeout(attempt, intervalMs);
    report(state);
  }

  document.addEventListener("visibilitychange", attempt, { signal });
  attempt();
}
