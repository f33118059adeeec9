// SPDX-License-Identifier: MIT
// The jobs of all modules, at `#/live?tab=jobs`.
import { askThisNode, denial, line, session } from "../lib/api.js";
import { announce, badge, card, dataTable, fill, h, toast } from "../lib/dom.js";
import { count, time } from "../lib/format.js";
import { button } from "../lib/forms.js";
import { refreshing } from "../lib/refreshing.js";
import { empty, problem } from "../lib/states.js";

const POLL_MS = 1000;

/** @param {AbortSignal} signal */
export function showJobs(signal) {
  if (denial("admin")) return card("Jobs", null, empty("This key cannot see the jobs", h("p", {}, denial("admin"))));
  const errors = h("div", { class: "errors" });

  /** @param {string} request @param {string} done */
  async function send(request, done) {
    fill(errors);
    await line(request).then(() => toast(done), (error) => announce(errors, problem(error)));
    await jobs.refresh();
  }

  /** @param {[string, any]} entry */
  const row = ([name, job]) => [
    name,
    job.running ? badge("running", "accent") : job.paused ? badge("paused", "warn") : job.last_error ? badge("failed", "bad") : badge("idle"),
    count(job.runs), count(job.failures), job.last_due && time(job.last_due * 1000), job.next_at && time(job.next_at * 1000),
    job.last_error && h("p", { class: "failure" }, job.last_error),
    job.running ? button("Stop", () => send(`JOB ${name} STOP`, `${name} has stopped.`), { kind: "quiet", name: `Stop ${name}` })
      : button("Run", () => send(`JOB ${name}`, `${name} has run.`), { kind: "quiet", name: `Run ${name} now` }),
  ];

  const columns = ["Name", "State", { title: "Runs", number: true }, { title: "Failures", number: true }, "Last due", "Next", "Last error", "Action"];
  const read = async () => {
    const { result: stats } = await askThisNode("STATS", signal);
    return { all: Object.entries(stats.jobs ?? {}), isElsewhere: session.server.clustered && stats.role !== "leader" };
  };
  const jobs = refreshing(signal, POLL_MS, read, ({ all, isElsewhere }) => [
    isElsewhere && h("p", { class: "notice" }, `Jobs run on the cluster's leader, which in a ring is that of g0. Runs and failures are counted on ${session.server.node}, and only the nodes of g0 list the jobs.`),
    all.length > 0 ? dataTable("Jobs", columns, all.map(row)) : empty("This node has no jobs", h("p", {}, "A Lua module's jobs run on a schedule.")),
  ]);
  return card("Jobs", null, errors, jobs.element);
}
