// In a list of 10,000 queues, the document holds only the rows in view, and the node sorts and filters.
import assert from "node:assert/strict";
import { api, longestTask, test, visitor } from "./browser.mjs";

const COUNT = 10_000;

export async function many(url) {
  const ask = api(url);
  await ask("PUT", "/vhosts/many");
  await ask("PUT", "/permissions/many/guest", { configure: ".*", write: ".*", read: ".*" });
  const queues = Array.from({ length: COUNT }, (_, at) => ({
    name: `q.${String(at).padStart(5, "0")}`,
    durable: false,
    auto_delete: false,
    arguments: {},
  }));
  await ask("POST", "/definitions/many", { queues });
  const { page, title, logIn, leave, faults } = await visitor(url);
  const row = (name) => page.getByRole("link", { name, exact: true });
  const rows = () => page.locator("tbody tr").count();

  await test("all of 10,000 queues can be scrolled to, and only those in view are rows", async () => {
    await page.goto(`${url}#/queues?vhost=many`);
    await logIn();
    await title("Queues of many").waitFor();
    await row("q.00000").waitFor();
    assert.ok((await rows()) < 100, `${await rows()} rows`);
    const longest = await longestTask(page, async () => {
      for (let at = 0; at < 30; at++) {
        await page.mouse.wheel(0, 400);
        await page.waitForTimeout(16);
      }
      await page.evaluate(() => scrollTo(0, document.documentElement.scrollHeight / 2));
      await page
        .getByRole("link", { name: /^q\.0[45]\d+$/ })
        .first()
        .waitFor();
      await page.keyboard.press("End");
      await row("q.09999").waitFor();
    });
    assert.ok((await rows()) < 100, `${await rows()} rows`);
    const heap = await page.evaluate(() => performance.memory.usedJSHeapSize);
    console.log(`     longest task ${longest.toFixed(1)} ms of CPU, heap ${Math.round(heap / 2 ** 20)} MiB`);
  });

  await test("typing narrows the list, and the address keeps it", async () => {
    await page.getByLabel("Name contains").fill("q.0777");
    const began = Date.now();
    await row("q.07770").waitFor();
    console.log(`     rows after ${Date.now() - began} ms`);
    await page.getByText(`10 of 10,000`).waitFor();
    await page.reload();
    await row("q.07779").waitFor();
    await page.getByRole("button", { name: "Clear", exact: true }).click();
    await page.getByText("10,000 of 10,000").waitFor();
  });

  await test("chosen queues are deleted together", async () => {
    for (const name of ["q.00000", "q.00002"])
      await page.getByRole("checkbox", { name: `Choose ${name}` }).check();
    await page.getByRole("button", { name: "Delete…", exact: true }).click();
    for (const name of ["q.00000", "q.00002"])
      await page.getByRole("dialog").getByText(`${name} in many`).waitFor();
    await page.getByRole("dialog").getByRole("button", { name: "Delete 2 queues" }).click();
    await row("q.00002").waitFor({ state: "detached" });
    await row("q.00001").waitFor();
    assert.deepEqual(faults, []);
  });
  await leave();
  await ask("DELETE", "/vhosts/many");
}
