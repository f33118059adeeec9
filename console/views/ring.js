// SPDX-License-Identifier: MIT
// A cluster: its nodes by zone, and the hash circle, with an arc for each partition in the colour of its group.
import { session } from "../lib/api.js";
import { badge, card, dataTable, h, svg } from "../lib/dom.js";
import { bytes, count, duration, plural } from "../lib/format.js";

/** @typedef {{ group: string, leader?: string, followers: string[], missing?: string[], partitions: number[], bytes: number, writes_per_second: number }} Group */
/** @typedef {{ partition: number, from: string, to: string, percent: number, cancelled?: boolean }} Move */
/** @typedef {{ partitions: number, groups: Group[], moves: Move[] } & Record<string, any>} Ring the reply to RING */
/** @typedef {Record<string, any>} Node a row of NODES */

const LABELLED_MAX = 32;
const [OUTER, INNER, MOVING] = [98, 72, 60]; // radii, in a picture that is 200 wide

/** Steps of the golden angle keep any number of hues apart. @param {string} group such as g3 @param {HTMLElement | SVGElement} element */
function inColourOf(group, element) {
  element.style.setProperty("--hue", String(270 + 137.5 * Number(group.slice(1))));
  return element;
}

/** @param {string} group @param {string} [title] @param {boolean} [isLed] */
const chip = (group, title, isLed = true) =>
  inColourOf(group, h("span", { class: isLed ? "chip leads" : "chip", title }, group, title && h("span", { class: "unseen" }, `: ${title}`)));

/** The circle begins at the top. @param {number} turn from 0 to 1 @param {number} radius */
const point = (turn, radius) => [radius * Math.sin(2 * Math.PI * turn), -radius * Math.cos(2 * Math.PI * turn)].map((x) => x.toFixed(2));

/** The outline of a partition's arc. @param {Ring} ring @param {number} partition @param {number} outer @param {number} inner */
function arc({ partitions }, partition, outer, inner) {
  const from = partition / partitions, to = from + Math.min(1 / partitions, 0.9999); // an arc that ends where it begins is not drawn
  const isLong = Number(partitions === 1);
  return `M${point(from, outer)}A${outer},${outer} 0 ${isLong} 1 ${point(to, outer)}L${point(to, inner)}A${inner},${inner} 0 ${isLong} 0 ${point(from, inner)}Z`;
}

/** @param {Ring} ring @param {Group} group @param {number} partition */
function drawPartition(ring, { group, leader }, partition) {
  const [x, y] = point((partition + 0.5) / ring.partitions, (OUTER + INNER) / 2);
  return svg("g", { class: !leader && "leaderless" },
    svg("title", {}, `Partition ${partition}: ${group}, ${leader ? `led by ${leader}` : "no leader"}`),
    inColourOf(group, svg("path", { d: arc(ring, partition, OUTER, INNER) })),
    ring.partitions <= LABELLED_MAX && svg("text", { x, y, class: "label" }, group));
}

/** @param {Ring} ring @param {Move[]} moves */
function picture(ring, moves) {
  const inGroups = `in ${plural(ring.groups.length, "group")}`;
  return svg("svg", { viewBox: "-100 -100 200 200", class: ring.partitions > 128 ? "ring dense" : "ring", role: "img", "aria-label": `${ring.partitions} partitions ${inGroups}` },
    ring.groups.map((group) => group.partitions.map((partition) => drawPartition(ring, group, partition))),
    moves.map(({ partition, to }) => inColourOf(to, svg("path", { d: arc(ring, partition, INNER - 2, MOVING), class: "moving" }))),
    svg("text", { y: 0, class: "total" }, ring.partitions), svg("text", { y: 15 }, "partitions"), svg("text", { y: 27 }, inGroups));
}

/** @param {Ring} ring */
export function ringCard(ring) {
  if (!ring.groups) return card("Ring", null, h("p", { class: "muted" }, "The ring is off: every node has all data."));
  const moves = ring.moves.filter((move) => !move.cancelled);
  const names = (/** @type {Group} */ group) => group.followers.map((name) => (group.missing?.includes(name) ? badge(`${name} is missing`, "bad") : h("span", {}, name)));
  const columns = ["Group", "Leader", "Followers", ...["Partitions", "Size", "Writes/s"].map((title) => ({ title, number: true }))];
  const rows = ring.groups.map((group) => [
    chip(group.group), group.leader ?? badge("none", "bad"), h("span", { class: "badges" }, names(group)),
    count(group.partitions.length), bytes(group.leader || group.bytes > 0 ? group.bytes : NaN), count(group.leader ? group.writes_per_second : NaN),
  ]);
  const state = [ring.paused && badge("paused", "warn"), ring.stuck ? badge("stuck", "bad") : ring.balanced ? badge("balanced", "good") : badge("changing", "accent")];
  return card("Ring", state, h("div", { class: "ring-parts" }, picture(ring, moves), h("div", { class: "stack" },
    ring.step && h("p", { class: ring.stuck ? "notice warn" : "notice" }, ring.step, ring.moves_left > 0 && !ring.unconfirmed && `. ${plural(ring.moves_left, "move")} left`),
    ring.unconfirmed && h("p", { class: "hint" }, "This is what one node has heard, and it may be out of date."),
    moves.map(({ partition, from, to, percent }) => h("p", { class: "badges" },
      `Partition ${partition} is moving from `, chip(from), " to ", chip(to), h("progress", { value: percent, max: 100, "aria-label": `Move of partition ${partition}` }))),
    ring.hot.map((/** @type {any} */ { partition, group }) => h("p", {}, `Partition ${partition} is hot, so ${group} is reserved for it.`)),
    dataTable("Groups", columns, rows))));
}

/** @param {Node} node @param {Group[]} groups */
function showNode(node, groups) {
  const held = groups.filter(({ leader, followers }) => leader === node.node || followers.includes(node.node));
  const tone = node.state === "up" ? "good" : node.state === "missing" ? "bad" : node.state === "gone" ? "" : "warn";
  const details = [
    groups.length > 1 ? `leads ${node.leads} of its ${plural(node.partitions, "partition")}` : node.role,
    node.copied_percent !== undefined && `${node.copied_percent} % copied`, node.behind_ms > 0 && `${duration(node.behind_ms)} behind`,
    node.disk_free_bytes > 0 && `${bytes(node.disk_free_bytes)} free`, node.release,
  ];
  return h("li", { class: "node" },
    h("div", { class: "badges" }, h("b", {}, node.node), badge(node.state, tone), node.node === session.server.node && badge("this node"),
      node.full && badge("disk full", "bad"), node.damaged && badge("damaged", "bad"), node.lacks_modules && badge("cannot load the Lua modules", "bad")),
    h("p", { class: "hint" }, details.filter(Boolean).join(" · ")),
    held.length > 0 && h("div", { class: "badges" }, held.map(({ group, leader }) => chip(group, leader === node.node ? "leader" : "follower", leader === node.node))),
    node.holds_all_alone && h("p", { class: "hint" }, "It is alone in its zone, so it holds all data. Add a node there."),
    node.problem && h("p", { class: "failure" }, node.problem));
}

/** @param {Node[]} nodes @param {Ring} ring */
export function nodeCard(nodes, { groups = [] }) {
  const zones = [...new Set(nodes.map((node) => node.zone))].sort();
  return card("Nodes", groups.length > 0 && h("span", { class: "hint" }, "A filled group is led by that node."),
    h("div", { class: "zones" }, zones.map((zone) => h("div", { class: "zone" },
      h("h3", {}, zone ? `Zone ${zone}` : "No zone"),
      h("ul", {}, nodes.filter((node) => node.zone === zone).map((node) => showNode(node, groups)))))));
}
