// SPDX-License-Identifier: MIT
// Replaces node:test in a release's SDK tests, and leaves out those whose full names are lines of PL_LEFT_OUT.
// With PL_LIST_TO it runs nothing, and writes the names of all tests to that file.
import { appendFileSync } from "node:fs";
import * as runner from "node:test";

const { PL_LEFT_OUT = "", PL_LIST_TO } = process.env;
const leftOut = new Set(PL_LEFT_OUT.split("\n"));
const suites = [];

export function describe(name, ...rest) {
  const body = rest.pop(), path = [...suites, name];
  const define = (suite) => {
    const outer = suites.splice(0, Infinity, ...path);
    try {
      return body(suite);
    } finally {
      suites.splice(0, Infinity, ...outer);
    }
  };
  return PL_LIST_TO ? define() : runner.describe(name, ...rest, define);
}

const filtered = (register) => (name, ...rest) => {
  const fullName = [...suites, name].join(" ");
  if (PL_LIST_TO) appendFileSync(PL_LIST_TO, `${fullName}\n`);
  return PL_LIST_TO || leftOut.has(fullName) ? register(name, { skip: true }, () => {}) : register(name, ...rest);
};
const hook = (register) => (PL_LIST_TO ? () => {} : register);

export const it = filtered(runner.it), test = filtered(runner.test);
export const before = hook(runner.before);
// A file may start its servers while it loads, and would not end without this hook. One whose `before` has not run may fail.
export const after = PL_LIST_TO ? (end) => runner.after((t) => Promise.try(end, t).catch(() => {})) : runner.after;
export const beforeEach = hook(runner.beforeEach), afterEach = hook(runner.afterEach);
