// The history of dead letters, and sending them back.
import assert from "node:assert/strict";
import { api, test, visitor } from "./browser.mjs";

export async function deadLetters(url, pictures) {
  await test("a dead letter shows its history, and one or all are sent back", async () => {
    const ask = api(url);
    await ask("PUT", "/vhosts/shop");
    await ask("PUT", "/permissions/shop/guest", { configure: ".*", write: ".*", read: ".*" });
    const declare = (name, next) =>
      ask("PUT", `/queues/shop/${name}`, {
        durable: true,
        arguments: next ? { "x-dead-letter-exchange": "", "x-dead-letter-routing-key": next } : {},
      });
    const publish = (routing_key, payload, properties = {}) =>
      ask("POST", "/exchanges/shop/amq.default/publish", {
        routing_key,
        payload,
        properties,
        payload_encoding: "string",
      });
    const take = (ackmode) => ask("POST", "/queues/shop/orders/get", { count: 9, ackmode, encoding: "auto" });
    const orders = async () => (await take("ack_requeue_false")).map((one) => one.payload);
    await declare("failed");
    await declare("orders", "failed");
    await declare("waiting", "orders");
    for (const payload of ["first", "second", "third"])
      await publish("waiting", payload, { expiration: "1" });
    for (let rejected = 0; rejected < 3; ) rejected += (await take("reject_requeue_false")).length;
    await publish("failed", "odd", { headers: { "x-death": [null, 7] } });

    const { page, logIn, title, button, faults, leave } = await visitor(url);
    const picture = (name) => pictures && page.screenshot({ path: `${pictures}/dead-letters-${name}.png` });
    await page.goto(`${url}#/queues/shop/failed/messages`);
    await logIn();
    await title(/Messages in/).waitFor();
    const second = page.getByRole("row", { name: /Rejected by a consumer of orders.*second/ }).first();
    await second.getByRole("button").click();
    assert.match(
      await page.getByRole("region", { name: "History" }).textContent(),
      /Expired in waiting at .*with the key waiting.*Rejected by a consumer of orders at/,
    );
    await second.getByRole("checkbox").check();
    await picture("history");
    await button("Send back…").click();
    await page.getByText("Would send back 1 of 1 message.").waitFor();
    assert.deepEqual(await orders(), []);
    await button("Send back dead letters from failed").click();
    await page.getByText("Sent back 1 of 1 message.").waitFor();
    await button("Close").click();
    await second.waitFor({ state: "detached" });
    assert.deepEqual(await orders(), ["second"]);

    await button("Send all back…").click();
    await page.getByText("Would send back 2 of 3 messages.").waitFor();
    await picture("preview");
    await button("Send back dead letters from failed").click();
    await page.getByText("Sent back 2 of 3 messages.").waitFor();
    await page.getByText("1 kept: no x-death header names another queue").waitFor();
    assert.deepEqual(await orders(), ["first", "third"]);
    assert.deepEqual(faults, []);
    await leave();
    await ask("DELETE", "/vhosts/shop");
  });
}
