// The views of federation, for an administrator who is logged in.
import assert from "node:assert/strict";
import { api, test } from "./browser.mjs";

export async function federation({ page, url, open, unfold, button, agree, faults }, port, pictures) {
  const ask = api(url);
  const row = (region, name) => page.getByRole("region", { name: region }).getByRole("row", { name });

  await test("upstreams are added and deleted, and a link says why it does not run", async () => {
    await ask("PUT", "/vhosts/east");
    await ask("PUT", "/permissions/east/guest", { configure: ".*", write: ".*", read: ".*" });
    await open("federation", "Federation");
    const form = await unfold("Add an upstream");
    const add = async (name, uri) => {
      await form.getByLabel("Virtual host").selectOption("/");
      await form.getByLabel("Name", { exact: true }).fill(name);
      await form.getByLabel("URI").fill(uri);
      await button("Add upstream").click();
    };
    await add("wrong", `ftp://127.0.0.1:${port}`);
    await form.locator("output.bad").getByText(/./).waitFor();
    await add("east", "amqp:///east");
    await form.getByText("east is set.").waitFor();
    await add("closed", `amqp://kevin:hidden-word@127.0.0.1:${port}`);
    await row("Upstreams", /closed amqp:\/\/kevin@127.0.0.1/).waitFor();

    await ask("PUT", "/exchanges/%2F/news", { type: "topic", durable: true });
    await ask("PUT", "/policies/%2F/news", {
      pattern: "^news$",
      definition: { "federation-upstream-set": "all" },
    });
    await row("Links", /news east.*running/).waitFor();
    await row("Links", /news closed.*error.*refused/i).waitFor();
    assert.ok(!(await page.locator("main").textContent()).includes("hidden-word"));
    if (pictures) await page.screenshot({ path: `${pictures}/federation.png`, fullPage: true });

    const [restart] = await Promise.all([
      page.waitForResponse(/\/restart$/),
      button("Restart the link of news to east").click(),
    ]);
    assert.equal(restart.status(), 204);
    await button("Delete closed").click();
    await agree("Delete upstream closed");
    await row("Links", /news closed/).waitFor({ state: "detached" });
    assert.deepEqual(faults, []);
  });
}
