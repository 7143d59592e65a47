// The messages of a delayed exchange are listed, cancelled and released.
import assert from "node:assert/strict";
import { api, test, visitor } from "./browser.mjs";

export async function delayedMessages(url, pictures) {
  await test("delayed messages are shown in pages, and one or all are cancelled or released", async () => {
    const ask = api(url);
    const exchange = "/exchanges/post/reminders";
    await ask("PUT", "/vhosts/post");
    await ask("PUT", "/permissions/post/guest", { configure: ".*", write: ".*", read: ".*" });
    await ask("PUT", exchange, { type: "x-delayed-message", arguments: { "x-delayed-type": "fanout" } });
    await ask("PUT", "/queues/post/mail", { durable: true });
    await ask("POST", "/bindings/post/e/reminders/q/mail", {});
    const ids = ["<img src=x>\n", "w".repeat(255), ...Array.from({ length: 21 }, (_, at) => `order-${at}`)];
    for (const [at, id] of ids.entries())
      await ask("POST", `${exchange}/publish`, {
        routing_key: "mail",
        payload: id,
        payload_encoding: "string",
        properties: { message_id: id, headers: { "x-delay": (at + 1) * 3_600_000 } },
      });

    const { page, logIn, button, agree, faults, leave } = await visitor(url);
    const picture = (name) => pictures && page.screenshot({ path: `${pictures}/delayed-${name}.png` });
    const view = page.getByRole("region", { name: "Delayed messages" });
    const row = (id) => view.getByRole("row").filter({ hasText: id });
    await page.goto(`${url}#/exchanges/post/reminders`);
    await logIn();
    await row("<img src=x>␊").waitFor();
    await picture("list");
    await row("<img").getByRole("button", { name: "Cancel…" }).click();
    await agree("Cancel 1 delayed message", undefined, "Cancelled 1 of 23.");
    await row("<img").waitFor({ state: "detached" });

    await row("www").getByRole("button", { name: "Cancel…" }).click();
    await button("Cancel 1 delayed message").waitFor();
    await picture("dialog");
    await ask("POST", `${exchange}/delayed/cancel`, { message_ids: [ids[1]] });
    await agree("Cancel 1 delayed message", undefined, "Too late for 1, due, released or cancelled already.");

    await button("Later").click();
    await row("order-20").getByRole("button", { name: "Release…" }).click();
    await agree("Release 1 delayed message", undefined, "Released 1 of 21.");
    await view.getByRole("searchbox").fill("order");
    await view.getByText("No waiting message has this id.").waitFor();
    await view.getByRole("searchbox").fill("");
    await page.setViewportSize({ width: 360, height: 700 });
    await view.getByText("Delayed messages (20)").waitFor();
    await picture("narrow");
    await button("Cancel all…").click();
    await agree("Cancel 20 delayed messages", "reminders", "Cancelled 20 of 20.");
    await view.getByText("Delayed messages (0)").waitFor();
    const got = await ask("POST", "/queues/post/mail/get", {
      count: 9,
      ackmode: "ack_requeue_false",
      encoding: "auto",
    });
    assert.deepEqual(
      got.map((one) => one.payload),
      ["order-20"],
    );
    assert.deepEqual(faults, []);
    await leave();
    await ask("DELETE", "/vhosts/post");
  });
}
