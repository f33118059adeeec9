// SPDX-License-Identifier: MIT
// The jobs of all modules, at `#/live?tab=jobs`.
import { denial, line, session } from "../lib/api.js";
import { NAME_ORDER } from "../lib/catalog.js";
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

  /** @param {Record<string, any>} job */
  const row = ({ name, ...job }) => [
    name,
    job.running ? badge("running", "accent") : job.paused ? badge("paused", "warn") : job.last_error ? badge("failed", "bad") : badge("idle"),
    count(job.runs), count(job.failures_in_a_row ?? 0), job.last_due && time(job.last_due * 1000), job.next_at && time(job.next_at * 1000),
    job.last_error && h("p", { class: "failure" }, job.last_error),
    job.running ? button("Stop", () => send(`JOB ${name} STOP`, `${name} has stopped.`), { kind: "quiet", name: `Stop ${name}` })
      : button("Run", () => send(`JOB ${name}`, `${name} has run.`), { kind: "quiet", name: `Run ${name} now` }),
  ];

  const columns = ["Name", "State", { title: "Runs", number: true }, { title: "Failures in a row", number: true }, "Last due", "Next", "Last error", "Action"];
  /** @param {AbortSignal} inTime */
  async function read(inTime) {
    const { rows, result } = await line("PROBLEMS JOBS", { signal: inTime });
    if (result.incomplete) throw new Error(`The state of the jobs is unknown, because ${result.incomplete}.`);
    return rows.sort((a, b) => NAME_ORDER.compare(a.name, b.name));
  }
  const jobs = refreshing(signal, POLL_MS, read, (all) => all.length === 0 ? empty("There are no jobs", h("p", {}, "A Lua module's jobs run on a schedule.")) : [
    dataTable("Jobs", columns, all.map(row)),
    h("p", { class: "hint" }, session.server.clustered ? `The jobs run on ${all[0].node}, and the runs are those since its start.` : "The runs are those since the server's start."),
  ]);
  return card("Jobs", null, errors, jobs.element);
}
