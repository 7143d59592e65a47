// The page of a queue says first what holds it up, and looking into it changes nothing.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { api, test, visitor } from "./browser.mjs";

/** Takes messages and acknowledges none, until the returned function is called. */
export async function taker(port, queue, prefetch, name) {
  const script = fileURLToPath(new URL("client.py", import.meta.url));
  const client = spawn("/usr/bin/python3", [script, port, queue, String(prefetch), name], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  await once(client.stdout, "data");
  return async () => {
    client.kill();
    await once(client, "exit");
  };
}

export async function why(url, port) {
  const ask = api(url);
  const { page, title, logIn, open, leave, button, faults } = await visitor(url);
  const first = page.getByRole("region", { name: "Why is it slow?" }).getByRole("listitem").first();
  const publish = async (queue, count) => {
    for (let at = 0; at < count; at++)
      await ask("POST", "/exchanges/%2F/amq.default/publish", {
        routing_key: queue,
        payload: `{"number": ${at}}`,
        payload_encoding: "string",
        properties: {},
      });
  };
  await page.goto(url);
  await logIn();
  await title("Overview").waitFor();

  await test("the first line names what holds a queue up", async () => {
    await ask("PUT", "/queues/%2F/slow", { durable: true });
    await open("queues/%2F/slow", "Queue slow");
    await page.getByText("Nothing holds it up").waitFor();
    await publish("slow", 5);
    await first.getByText(/nobody consumes|no consumer/).waitFor();
    const end = await taker(port, "slow", 2, "billing-worker");
    try {
      await first.getByText(/prefetch/).waitFor();
      await page.getByRole("link", { name: "billing-worker" }).waitFor();
    } finally {
      await end();
    }
    await first.getByText(/nobody consumes|no consumer/).waitFor();
  });

  await test("looking changes nothing, and shows who holds what is not acknowledged", async () => {
    await ask("PUT", "/queues/%2F/looked", { durable: true });
    await publish("looked", 5);
    const end = await taker(port, "looked", 2, "holder");
    try {
      const before = await ask("GET", "/queues/%2F/looked/messages");
      await open("queues/%2F/looked/messages", "Messages in looked");
      await page.getByText('{"number": 2}').waitFor();
      await page.getByLabel("Key, header or text contains").fill('number": 4');
      await page.getByText('{"number": 2}').waitFor({ state: "detached" });
      await page.getByText('{"number": 4}').waitFor();
      await page.getByLabel("Key, header or text contains").fill("");
      await page.getByLabel("Which messages").selectOption("unacked");
      await page.getByText('{"number": 1}').waitFor();
      await page
        .getByRole("link", { name: /^guest, 127/ })
        .first()
        .waitFor();
      await button("Look again").click();
      const after = await ask("GET", "/queues/%2F/looked/messages");
      assert.deepEqual(after, before);
      assert.equal(after.messages.length, 3);
    } finally {
      await end();
    }
  });
  assert.deepEqual(faults, []);
  await leave();
}
