// The findings of `coatcheck doctor`, in the order in which to fix them.

import { h } from "../dom.js";
import { capital, named, plural, shellJoin } from "../format.js";
import { poll } from "../poll.js";
import {
  badge, card, failure, inline, loading, muted, prose, shellLine,
} from "../widgets.js";
import { banner, live } from "./parts.js";

/**
 * @typedef {{check: string, severity: "critical" | "warning" | "note",
 *   reason: string, advice: string, nodes: number[], commands: string[],
 *   node_commands: {node: number, command: string}[],
 *   settings: {node: number, name: string, value: string}[]}} Finding
 * @typedef {{ok: boolean, findings: Finding[],
 *   skipped: {checks: string, reason: string}[]}} Report
 * @typedef {import("../cluster/feed.js").Feed} Feed
 */

const TONES = { critical: "bad", warning: "warn", note: "info" };

/** @param {Feed} feed @param {Finding} finding */
const steps = (feed, { commands, node_commands, settings }) => [
  ...commands.map((line, i) => shellLine(i ? "Then run" : "Run",
    line.replace(/^coatcheck\b/, () => shellJoin(feed.cli())), line)),
  ...node_commands.map(({ node, command }) =>
    shellLine(`Copy the files to node ${node}, and run there`, command)),
  ...[...Map.groupBy(settings, ({ node }) => node)].map(([node, all]) =>
    shellLine(`Restart node ${node} with these settings`,
      all.map(({ name, value }) => `${name}: ${value}`).join("\n"))),
];

/** @param {Feed} feed @param {Finding} finding */
function item(feed, finding) {
  const { check, severity, reason, advice, nodes } = finding;
  // Users can be changed only in the primary cluster.
  const elsewhere = feed.cluster?.role !== "primary" &&
    ["logins", "flush"].includes(check);
  const fix = feed.isAdmin && !elsewhere ? steps(feed, finding) : [];
  // Reasons contain changing numbers, which must not close the details.
  const key = `${check} ${nodes} ${reason.replace(/[\d.]+/g, "")}`;
  return h("li", { "data-key": key },
    inline(badge(TONES[severity], capital(severity)), h("code", {}, check)),
    h("div", {},
      h("p", {}, h("strong", {}, prose(reason)),
        nodes.length > 0 && muted(` · ${named("node", nodes)}`)),
      h("p", {}, prose(`${advice}.`)),
      fix.length > 0 && h("details", {}, h("summary", {}, "Commands"),
        h("div", { class: "stack tight" }, fix))));
}

/** @param {Feed} feed @param {Report} report */
function view(feed, { ok, findings, skipped }) {
  const failed = findings.filter(({ severity }) => severity !== "note");
  const critical = failed.some(({ severity }) => severity === "critical");
  return [
    banner(critical ? "bad" : ok && !skipped.length ? "ok" : "warn",
      ok ? `The checks passed${skipped.length ? ", except those skipped" : ""}.`
        : `${plural(failed.length, "finding")} to fix before production.`,
      h("p", {}, prose("These are the checks of `coatcheck doctor`, which " +
        "also lists what it cannot see. Here, \"this machine\" is the node " +
        "that serves this page."))),
    findings.length > 0 && card("Findings", h("ol", { class: "rows alarms" },
      findings.map((finding) => item(feed, finding)))),
    skipped.length > 0 && card("Skipped", skipped.map(({ checks, reason }) =>
      h("p", {}, prose(reason), muted(` · ${checks.replaceAll(",", ", ")}`)))),
  ];
}

/**
 * @param {HTMLElement} root
 * @param {import("../cluster/feed.js").Context} context
 */
export function mount(root, context) {
  const { feed, signal } = context;
  /** @type {import("../poll.js").Polled<Report>} */
  let report = {};
  const render = live(root, context, () => [
    report.error && !feed.error && failure(report.error),
    report.data ? view(feed, report.data) : !report.error && loading(),
  ]);
  poll(() => "/console/api/doctor", 5000, signal,
    (/** @type {typeof report} */ state) => {
      report = state;
      render();
    });
}
