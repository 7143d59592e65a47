import assert from "node:assert/strict";
import test from "node:test";
import { pageOf } from "../src/found";
import type { Binding, Permission } from "../src/model";
import { perSecond } from "../src/moving";
import { stretches } from "../src/parts/trend";
import { MOST, picture } from "../src/picture";
import { allows, summary } from "../src/rights";
import { shell } from "../src/shell";

test("a rate is the difference between answers; a sum that lost a node has none", () => {
  const seen = (at: number, publish: number) => ({ at, stats: { publish } });
  assert.equal(perSecond([seen(1000, 5), seen(3000, 205)], "publish"), 100);
  assert.equal(perSecond([seen(1000, 5), seen(1200, 205)], "publish"), undefined);
  assert.equal(perSecond([seen(1000, 205), seen(3000, 5)], "publish"), undefined);
  const returned = [{ ...seen(1000, 5), source: "rabbit@b" }, seen(3000, 90_005)];
  assert.equal(perSecond(returned, "publish"), undefined);
});

test("a trend is drawn from the oldest sample to the newest", () => {
  const sample = (timestamp: number, level: number | null) => ({ timestamp, sample: level });
  assert.deepEqual(stretches([sample(2, 10), sample(1, 0)]), ["0,19.0 90,1.0"]);
  assert.deepEqual(stretches([sample(1, 0)]), []);
  const broken = [10, 10, null, 10, 10, null, 0].map((level, at) => sample(at, level));
  assert.deepEqual(stretches(broken), ["0,1.0 15,1.0", "45,1.0 60,1.0"]);
});

test("permissions are judged as the broker does", () => {
  const kevin: Permission = { user: "kevin", vhost: "/", configure: "", write: "^orders$", read: ".*" };
  assert.equal(allows(kevin, "write", "orders"), true);
  assert.equal(allows(kevin, "write", "orders.new"), false);
  assert.equal(allows(kevin, "configure", "orders"), false);
  assert.equal(allows(undefined, "read", "orders"), false);
  assert.equal(allows({ ...kevin, read: "(" }, "read", "orders"), undefined);
  assert.equal(summary(kevin), "write: ^orders$, read");
  assert.equal(summary({ ...kevin, configure: ".*", write: ".*" }), "all");
});

const binding = (routing_key: string, destination: string): Binding => ({
  source: "x",
  vhost: "/",
  destination,
  destination_type: "queue",
  routing_key,
  arguments: {},
  properties_key: routing_key,
});

test("a picture has each key and each queue once", () => {
  const { keys, ends } = picture([binding("a", "q"), binding("a", "r"), binding("b", "q")], new Set());
  assert.deepEqual(
    keys.map((key) => [key.label, key.ends.length]),
    [
      ["a", 2],
      ["b", 1],
    ],
  );
  assert.equal(ends.length, 2);
});

test("too many bindings are grouped by their key's first word, and a group unfolds", () => {
  const many = Array.from({ length: MOST + 1 }, (_, at) =>
    binding(`${at % 2 ? "eu" : "us"}.${at}`, `q${at}`),
  );
  const folded = picture(many, new Set());
  assert.deepEqual(
    folded.keys.map((key) => key.label),
    ["us.… (31)", "eu.… (30)"],
  );
  assert.equal(picture(many, new Set(["eu"])).keys.length, 31);
  assert.equal(picture(many, new Set(["eu", "us"])).left, 1);
});

test("what is found links to its page, what is copied survives a shell", () => {
  assert.equal(pageOf({ kind: "queue", vhost: "/", name: "a b" }), "#/queues/%2F/a%20b");
  assert.equal(pageOf({ kind: "exchange", vhost: "/", name: "" }), "#/exchanges/%2F/amq.default");
  assert.equal(pageOf({ kind: "user", name: "kevin", vhost: "" }), "#/users/kevin");
  assert.equal(shell(["rabbitmqctl"], "it's", "a/b"), "rabbitmqctl 'it'\\''s' a/b");
});
