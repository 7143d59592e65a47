import assert from "node:assert/strict";
import test from "node:test";
import { byZone, reach, role, troubles, unreached, zoneLosses } from "../src/cluster";
import { events, type Failover, told } from "../src/failovers";
import type { Node } from "../src/model";

const names = ["a", "b", "c"];
const node = (name: string, more: Partial<Node> = {}): Node => ({
  name,
  type: "disc",
  running: true,
  cluster_links: names.filter((one) => one !== name).map((one) => ({ name: one })),
  ...more,
});

test("each node's own view counts: a cut in one direction is seen", () => {
  const a = node("a", { partitions: ["b"] });
  assert.equal(reach(a, node("b")).up, false);
  assert.equal(reach(node("b"), a).up, true);
  assert.equal(reach(node("b", { running: false }), a).up, undefined);
  assert.deepEqual(
    troubles([a, node("b"), node("c")]).map((one) => one.text),
    ["a cannot reach b: look at the network between them."],
  );
  assert.deepEqual(troubles(names.map((name) => node(name))), []);
});

test("a node reaches all only if it has a link to each of the others", () => {
  const all = names.map((name) => node(name));
  assert.equal(unreached(node("a"), all), "nobody: it reaches all");
  assert.equal(unreached(node("a", { cluster_links: [], partitions: [] }), all), "b, c");
  assert.equal(unreached(node("a", { running: false }), all), undefined);
});

test("a node that nobody reaches is named with what to type", () => {
  const away = node("c", { running: false, cluster_links: [] });
  const [one] = troubles([node("a", { partitions: ["c"] }), node("b", { partitions: ["c"] }), away]);
  assert.match(one?.text ?? "", /^Nobody reaches c: the node, its host or its cable is down/);
  assert.equal(one?.command, "rabbitmqctl forget_cluster_node c");
});

test("queues that lose their leader together are one event", () => {
  const row = (name: string, time: number, from = "a"): Failover => ({
    time,
    vhost: "/",
    name,
    from,
    to: "b",
    cause: "died",
    unavailable_ms: time % 100,
  });
  const found = events([row("x", 50_084), row("y", 50_020), row("z", 50_010, "c"), row("x", 1000)]);
  assert.deepEqual(
    found.map((event) => [event.from, event.queues.length]),
    [
      ["a", 2],
      ["c", 1],
      ["a", 1],
    ],
  );
  assert.equal(
    found[0] && told(found[0]),
    "a died: 2 queues got a new leader, at most 84 ms without service",
  );
  const order = events([row("x", 9000), row("z", 5000, "c"), row("y", 1000)]).map((event) => event.from);
  assert.deepEqual(order, ["c", "a"], "by the time at which they began");
  const seen = events([{ ...row("x", 9000), cause: "silent" }, row("y", 8990)]);
  assert.deepEqual(seen.map(told), ["a died: 2 queues got a new leader, at most 90 ms without service"]);
});

test("the map groups the nodes by zone and says which zones can be lost", () => {
  const nodes = [
    node("a", { zone: "west" }),
    node("w"),
    node("b", { zone: "east" }),
    node("c", { zone: "west" }),
  ];
  assert.deepEqual(
    byZone(nodes).map((one) => one.name),
    ["b", "a", "c", "w"],
  );
  const zones = [
    { name: "east", can_lose: true },
    { name: "west", can_lose: false },
  ];
  assert.deepEqual(zoneLosses({ text: "", zones }), [
    "● Zone east can be lost.",
    "▲ Losing zone west causes an outage.",
  ]);
  assert.deepEqual(zoneLosses({ text: "" }), []);
});

test("the map does not show a witness as a node with queues", () => {
  assert.equal(role(node("w", { type: "witness", queues_led: 0 })), "witness: only votes");
  assert.equal(role(node("w", { type: "witness", running: false })), "witness: no answer");
  assert.equal(role(node("a", { queues_led: 2, queue_copies: 3 })), "leads 2, 3 copies");
});
