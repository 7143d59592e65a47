// An operator alters a queue on its page.
import assert from "node:assert/strict";
import { api, test, visitor } from "./browser.mjs";

export async function alteration(url, pictures) {
  await test("a queue is altered after a preview, and its former arguments are ended", async () => {
    const ask = api(url);
    const address = "/queues/%2F/altered";
    const declare = (given) => ask("PUT", address, { durable: true, arguments: given });
    const former = { "x-queue-mode": "lazy", "x-max-length": 9 };
    await declare(former);
    await assert.rejects(declare({}), /inequivalent arg/);
    const { page, logIn, button, agree, faults, leave } = await visitor(url);
    try {
      await page.goto(`${url}#${address}`);
      await logIn();
      await page.getByText(/A declaration was refused.*rabbitmqctl alter_queue/).waitFor();
      await button("Alter…").click();
      await page.getByLabel("Queue type").selectOption("quorum");
      await button("Preview the change").click();
      const preview = page.getByRole("region", { name: "Preview" });
      await preview.getByText("does not take the argument x-queue-mode").waitFor();
      assert.equal(await preview.getByRole("button").count(), 0);

      await page.getByLabel("Queue arguments").fill("x-max-length=5");
      await preview.waitFor({ state: "hidden" });
      await button("Preview the change").click();
      await preview.getByText("The oldest messages are dropped").waitFor();
      assert.deepEqual((await ask("GET", address)).arguments, former);
      if (pictures) await page.screenshot({ path: `${pictures}/alteration.png`, fullPage: true });
      await button("Apply despite the risks…").click();
      await agree("Alter altered", "altered");
      const { arguments: altered } = await ask("GET", `${address}?allow_unknown_counts=true`);
      assert.deepEqual(altered, { "x-max-length": 5, "x-queue-type": "quorum" });

      const list = page.getByRole("table", { name: "Former arguments" });
      await list.getByText("not since then").waitFor();
      await declare(former);
      await list.getByText("not since then").waitFor({ state: "hidden" });
      if (pictures) await page.screenshot({ path: `${pictures}/former-arguments.png`, fullPage: true });
      await button("End former arguments…").click();
      await agree("End the former arguments");
      await list.waitFor({ state: "hidden" });
      await assert.rejects(declare(former), /inequivalent arg/);
      assert.deepEqual(faults, []);
    } finally {
      await leave();
      await ask("DELETE", address);
    }
  });
}
