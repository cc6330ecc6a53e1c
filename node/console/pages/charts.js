// The overview's charts of the load of the cluster, or of one node.

import { h, patch } from "../dom.js";
import { clock, compact, duration } from "../format.js";
import { poll } from "../poll.js";
import {
  dot, failure, inline, muted, segmented, select, spread,
} from "../widgets.js";
import { Choices } from "./parts.js";

/**
 * @typedef {{time_ms: number} & Record<string, number | null>} Point
 * @typedef {import("../cluster/feed.js").Feed} Feed
 * @typedef {{title: string, format: (value: number) => string,
 *   lines: [field: string, label: string, color: string][]}} Plot
 */

const HISTORY_MS = 15 * 60_000;
const HOUR_MS = 60 * 60_000;
const DAY_MS = 24 * HOUR_MS;
const RANGES = {
  "": "1 min", "5m": "5 min", "15m": "15 min", "1h": "1 h", "24h": "24 h",
};
const SPANS_MS = new Map([["5m", 5 * 60_000], ["15m", HISTORY_MS],
  ["1h", HOUR_MS], ["24h", DAY_MS]]);

/** @param {number} us */
const micros = (us) => duration(us / 1000);

/** @param {string} title @param {string} kind @returns {Plot} */
const latency = (title, kind) => ({
  title,
  format: micros,
  lines: [[`${kind}_p50_us`, "p50", "c4"], [`${kind}_p99_us`, "p99", "c6"]],
});

/** @type {Plot[]} */
const PLOTS = [
  {
    title: "Requests per second",
    format: compact,
    lines: [["reads", "Reads", "c0"], ["writes", "Writes", "c1"],
      ["errors", "Errors", "bad"]],
  },
  latency("Read latency", "read"),
  latency("Write latency", "write"),
  latency("Log sync time", "sync"),
];

/** @type {Map<string, string>} */
const colors = new Map();
window.addEventListener("themechange", () => colors.clear());

/** Resolves a CSS color variable for the canvas. @param {string} name */
function color(name) {
  if (!colors.has(name)) {
    const probe = document.body.appendChild(h("span", { hidden: true }));
    probe.style.color = `var(--${name})`;
    colors.set(name, getComputedStyle(probe).color);
    probe.remove();
  }
  return colors.get(name) ?? "";
}

/**
 * Draws a dashed line at each time that a node joined, left or restarted.
 * @param {any} chart @param {Feed} feed
 */
function drawMarks({ ctx, chartArea, scales }, feed) {
  for (const { time, tone, marked } of feed.changes) {
    if (!marked || time < scales.x.min) continue;
    const x = Math.round(scales.x.getPixelForValue(time));
    ctx.fillStyle = color(tone === "info" ? "accent" : tone);
    for (let y = chartArea.top; y < chartArea.bottom; y += 7)
      ctx.fillRect(x, y, 1, 4);
  }
}

/** Puts the ticks at round times. @param {any} axis */
function timeTicks(axis) {
  const span = axis.max - axis.min;
  const step = span / (span > HISTORY_MS ? 4 : span > 60_000 ? 5 : 3);
  axis.ticks = [];
  const last = axis.max - step / 3; // leaves room for the last tick's label
  for (let t = Math.ceil(axis.min / step) * step; t <= last; t += step)
    axis.ticks.push({ value: t });
}

/** @param {object} size @returns {(axis: object) => void} */
const resize = (size) => (axis) => Object.assign(axis, size);

/** @param {Plot} plot @param {number} min @param {number} max */
function options({ format }, min, max) {
  const ticks = { color: color("muted"), maxRotation: 0 };
  /** @param {number} ms */
  const time = (ms) => clock(ms).slice(0, max - min > 60_000 ? 5 : 8);
  const callbacks = {
    /** @param {any[]} items */
    title: (items) => clock(items[0].parsed.x),
    /** @param {any} item */
    label: (item) => ` ${item.dataset.label}: ${format(item.parsed.y)}`,
  };
  return {
    animation: false,
    maintainAspectRatio: false,
    // Points that are more than this many ms apart are not connected.
    spanGaps: max - min > HISTORY_MS ? 90_000 : 30_000,
    interaction: { mode: "index", intersect: false },
    plugins: { legend: { display: false }, tooltip: { callbacks } },
    scales: {
      x: {
        type: "linear", min, max, afterBuildTicks: timeTicks,
        grid: { display: false, drawBorder: false },
        ticks: { ...ticks, callback: time },
        // Fixed margins keep the plots aligned and still as the labels change.
        afterFit: resize({ paddingLeft: 0, paddingRight: 0 }),
      },
      y: {
        min: 0, suggestedMax: format === micros ? 100 : 4,
        afterFit: resize({ width: 54 }),
        grid: { color: color("border"), drawBorder: false, drawTicks: false },
        ticks: { ...ticks, padding: 6, maxTicksLimit: 5, callback: format },
      },
    },
  };
}

/** @param {Plot} plot @param {Point[]} points */
const datasets = (plot, points) => plot.lines.map(([field, label, name]) => ({
  label,
  data: points.map((point) => ({ x: point.time_ms, y: point[field] })),
  // Draw a dot for a value without neighbors, as no line would show it.
  pointRadius: points.map((_, i) =>
    typeof (points[i - 1]?.[field] ?? points[i + 1]?.[field]) === "number"
      ? 0 : 1.5),
  // If all writes fail, their line must not hide that of the errors.
  order: field === "errors" && points.some((point) => point.errors) ? -1 : 0,
  fill: true,
  borderWidth: 1.5,
  borderJoinStyle: "round",
  borderColor: color(name),
  backgroundColor: color(name).replace(")", ", 0.08)"),
}));

/**
 * Returns a function that draws the plot.
 * @param {HTMLElement} parent @param {Plot} plot
 * @param {import("../cluster/feed.js").Context} context
 */
function addChart(parent, plot, { feed, signal }) {
  const { Chart } = /** @type {any} */ (window);
  const canvas = h("canvas", { role: "img", "aria-label": plot.title });
  const legend = h("div", { class: "legend" });
  const idle = muted("");
  parent.append(h("section", { class: "card chart" },
    h("h3", {}, plot.title), legend,
    h("div", { class: "plot" }, canvas, idle)));
  Chart.defaults.font.family = getComputedStyle(document.body).fontFamily;
  Chart.defaults.font.size = 11;
  const chart = new Chart(canvas, {
    type: "line",
    options: options(plot, 0, HISTORY_MS),
    plugins: [{
      id: "marks",
      /** @param {unknown} drawn */
      afterDatasetsDraw: (drawn) => drawMarks(drawn, feed),
    }],
  });
  signal.addEventListener("abort", () => chart.destroy());

  /** @param {Point[]} points @param {number} min @param {number} max */
  return (points, min, max) => {
    patch(legend, plot.lines.map(([field, label, name]) => {
      const value = points.at(-1)?.[field] ?? null;
      return inline(dot(name), muted(label),
        h("strong", {}, value === null ? "–" : plot.format(value)));
    }));
    idle.textContent = !points.length ? "No data yet"
      : points.at(-1)?.requests === null ? "The node does not respond"
        : "No activity in this period";
    idle.hidden = points.some((p) => plot.lines.some(([field]) => p[field]));
    chart.options = options(plot, min, max);
    chart.data.datasets = datasets(plot, points).map((fresh, i) =>
      Object.assign(chart.data.datasets[i] ?? {}, fresh));
    chart.update();
  };
}

/**
 * Polls the load history, by sample or by minute, into the returned object.
 * @param {number} node 0 for the whole cluster.
 * @param {boolean} byMinute @param {AbortSignal} signal
 * @param {() => void} changed
 */
function follow(node, byMinute, signal, changed) {
  /** @type {{points: Point[], error?: Error}} */
  const series = { points: [] };
  const last = () => series.points.at(-1)?.time_ms ?? 0;
  const step = byMinute ? "&step=minute" : "";

  /** @param {import("../poll.js").Polled<{points: Point[]}>} state */
  function receive({ data, error }) {
    series.error = error;
    if (data && !error) series.points.push(...data.points);
    const oldest = last() - (byMinute ? DAY_MS : HISTORY_MS);
    series.points = series.points.filter((point) => point.time_ms >= oldest);
    changed();
  }

  poll(() => `/console/api/series?after=${last()}&node=${node}${step}`,
    byMinute ? 5000 : 1000, signal, receive);
  return series;
}

/**
 * @param {HTMLElement} root
 * @param {import("../cluster/feed.js").Context} context
 */
export function mountCharts(root, context) {
  const { feed, params, signal } = context;
  const choices = new Choices(params, restart);
  const header = h("div", { class: "stack tight" });
  const grid = h("div", { class: "charts" });
  root.append(header, grid);
  const charts = PLOTS.map((plot) => addChart(grid, plot, context));
  const span = () => SPANS_MS.get(choices.get("range")) ?? 60_000;
  const byMinute = () => span() > HISTORY_MS;
  const node = () => Number(/^\d{1,9}$/.exec(choices.get("node"))?.[0] ?? 0);
  let polling = new AbortController();
  /** @type {ReturnType<typeof follow>} */
  let series = { points: [] };

  function restart() {
    polling.abort();
    polling = new AbortController();
    series = follow(node(), byMinute(), polling.signal, render);
    render();
  }

  function nodeChoice() {
    const known = feed.cluster?.nodes.map((n) => n.node) ?? [];
    return select("Charts of", [...new Set([0, ...known, node()])].map((id) =>
      (id ? [String(id), `Node ${id}`] : ["", "All nodes"])),
    ...choices.bind("node"));
  }

  function render() {
    const { points, error } = series;
    const max = points.at(-1)?.time_ms ?? Date.now();
    const min = max - span();
    const shown = points.filter((point) => point.time_ms >= min);
    patch(header, spread(h("h2", {}, "Load"),
      h("div", { class: "inline scope" }, nodeChoice(),
        segmented("Time range", RANGES, ...choices.bind("range")))),
    byMinute() && muted("Each point is a minute: its average rate, and the " +
      "highest p50 and p99 sampled in it."),
    error && !feed.error && failure(error));
    for (const draw of charts) draw(shown, min, max);
  }

  window.addEventListener("themechange", render, { signal });
  signal.addEventListener("abort", () => polling.abort());
  restart();
}
