// The keys of a queue with message groups.
import assert from "node:assert/strict";
import { api, test, visitor } from "./browser.mjs";
import { taker } from "./why.mjs";

export async function messageGroups(url, port, pictures) {
  await test("a queue shows its keys as text, with their holders", async () => {
    const ask = api(url);
    await ask("PUT", "/queues/%2F/keyed", { durable: true, arguments: { "x-group-by": "header:customer" } });
    const markup = "<b>bold</b>\u001b[2J";
    for (const customer of [markup, markup, "large", "large", "large", "w".repeat(200)])
      await ask("POST", "/exchanges/%2F/amq.default/publish", {
        routing_key: "keyed",
        payload: "",
        payload_encoding: "string",
        properties: { headers: { customer } },
      });
    const { page, logIn, faults, leave } = await visitor(url);
    const end = await taker(port, "keyed", 1, "worker");
    try {
      await page.goto(`${url}#/queues/%2F/keyed`);
      await logIn();
      await page.getByText("Show the keys").click();
      const first = (name) => page.getByRole("table", { name }).getByRole("row").nth(1);
      await first(/oldest waiting/)
        .getByRole("link", { name: /^guest, 127/ })
        .waitFor();
      assert.match(await first(/oldest waiting/).textContent(), /^<b>bold<\/b>\\x1b\[2J1/);
      assert.match(await first(/most waiting/).textContent(), /^large3.*nobody$/);
      if (pictures) await page.screenshot({ path: `${pictures}/message-groups.png`, fullPage: true });
      assert.deepEqual(faults, []);
    } finally {
      await end();
      await leave();
      await ask("DELETE", "/queues/%2F/keyed");
    }
  });
}
