// RabbitMQ's stream client for Node.js.
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import rabbit from "rabbitmq-stream-js-client";

import { Box, deepEqual, end, equal, test } from "../node/report.mjs";

const port = Number(process.env.STREAM_PORT);
const connect = (at) =>
  rabbit.connect({ hostname: "127.0.0.1", port: at, username: "guest", password: "guest", vhost: "/" });
const client = await connect(port);
const first = rabbit.Offset.first();

async function bodies(box, count) {
  const found = [];
  while (found.length < count) found.push(String((await box.next()).content));
  return found;
}

await test("stream: properties, sub-entries and a stored offset", async () => {
  const stream = "js-plain", box = new Box();
  await client.createStream({ stream, arguments: { "max-age": "1D" } });
  const publisher = await client.declarePublisher({ stream });
  await publisher.send(Buffer.from("a"), { applicationProperties: { colour: "red" } });
  await publisher.flush();
  await publisher.sendSubEntries(["b", "c"].map((body) => ({ content: Buffer.from(body) })));
  const consumer = await client.declareConsumer({ stream, offset: first, consumerRef: "r" }, (got) => box.put(got));
  equal((await box.next()).applicationProperties.colour, "red");
  deepEqual(await bodies(box, 2), ["b", "c"]);
  await consumer.storeOffset(2n);
  equal(await consumer.queryOffset(), 2n);
  await client.closeConsumer(consumer.extendedId);
  await client.deleteStream({ stream });
});

await test("stream: deduplication and a filter", async () => {
  const stream = "js-once", box = new Box();
  await client.createStream({ stream });
  const publisher = await client.declarePublisher({ stream, publisherRef: "p" }, (sent) => String(sent.content));
  for (const [publishingId, body] of [[1n, "red"], [1n, "red"], [2n, "green"], [3n, "blue"]]) {
    await publisher.send(Buffer.from(body), { publishingId });
    await publisher.flush();
  }
  const postFilterFunc = (got) => String(got.content) !== "green";
  const filter = { values: ["red", "blue"], matchUnfiltered: false, postFilterFunc };
  await client.declareConsumer({ stream, offset: first, filter }, (got) => box.put(got));
  deepEqual(await bodies(box, 2), ["red", "blue"]);
  equal(await publisher.getLastPublishingId(), 3n);
});

await test("stream: a super stream with single active consumers", async () => {
  const superStream = "js-super", box = new Box(), sent = ["a", "b", "c", "d", "e", "f"];
  await client.createSuperStream({ streamName: superStream }, undefined, 3);
  await client.declareSuperStreamConsumer({ superStream, offset: first, consumerRef: "g" }, (got) => box.put(got));
  const publisher = await client.declareSuperStreamPublisher({ superStream }, String);
  for (const body of sent) await publisher.send(Buffer.from(body), {});
  deepEqual((await bodies(box, sent.length)).sort(), sent);
});

await test("stream: the first program of the manual", async () => {
  const page = readFileSync(new URL("../../../docs/develop/stream-protocol.md", import.meta.url), "utf-8");
  const [, program, output] = page.match(/```js\n(.*?)```\s*```text\n(.*?)```/s);
  const options = { cwd: fileURLToPath(new URL(".", import.meta.url)), encoding: "utf-8", timeout: 60000 };
  equal(execFileSync("node", ["--input-type=module", "-e", program.replace("5552", port)], options), output);
});

await test("stream: a publisher and a consumer go on when the leader is killed", async () => {
  const stream = "js-failover", box = new Box();
  const doomed = await connect(Number(process.env.DOOMED_PORT));
  await doomed.createStream({ stream, arguments: { "queue-leader-locator": "client-local" } });
  await doomed.close();
  const publisher = await client.declarePublisher({ stream, publisherRef: "p" });
  await client.declareConsumer({ stream, offset: first }, (got) => box.put(got));
  await publisher.send(Buffer.from("before"), { publishingId: 1n });
  deepEqual(await bodies(box, 1), ["before"]);
  process.kill(Number(process.env.DOOMED_PID), "SIGKILL");
  await publisher.send(Buffer.from("repeated"), { publishingId: 1n });
  await publisher.send(Buffer.from("after"), { publishingId: 2n });
  deepEqual(await bodies(box, 1), ["after"]);
});

await client.close();
end();
