// What every test of the page needs: a browser, a user who is logged in, and words for what a person does.
import assert from "node:assert/strict";
import { chromium } from "playwright-core";

/** Browsers trust localhost as if it had TLS, so the tests open the page by a name, as its users do. */
const HOST = "broker.test";

const browser = await chromium.launch({
  executablePath: "/usr/bin/chromium",
  // A late wheel event could interrupt the animated scrolling of a key.
  args: [
    "--no-sandbox",
    "--disable-gpu",
    "--disable-smooth-scrolling",
    "--no-proxy-server",
    `--host-resolver-rules=MAP ${HOST} 127.0.0.1`,
  ],
});

let passed = 0;
let failed = 0;

/** Runs one test. */
export async function test(name, act) {
  const began = Date.now();
  try {
    await act();
    passed++;
    console.log(`ok   ${name} (${((Date.now() - began) / 1000).toFixed(1)} s)`);
  } catch (error) {
    failed++;
    const lines = String(error.stack ?? error).split("\n");
    console.log(`FAIL ${name}\n     ${lines.slice(0, 12).join("\n     ")}`);
  }
}

export async function end() {
  await browser.close();
  console.log(`${passed} passed, ${failed} failed`);
  process.exit(failed ? 1 : 0);
}

/**
 * The longest task of the page's own thread during `act`, in ms of processor time: other programs on this host do
 * not count.
 */
export async function longestTask(page, act) {
  await browser.startTracing(page, { categories: ["toplevel", "disabled-by-default-toplevel"] });
  await act();
  const { traceEvents: events } = JSON.parse((await browser.stopTracing()).toString());
  const main = events
    .filter((one) => one.name === "thread_name" && one.args.name === "CrRendererMain")
    .map((one) => `${one.pid} ${one.tid}`);
  const tasks = events.filter((one) => one.tdur && main.includes(`${one.pid} ${one.tid}`));
  assert.ok(tasks.length > 0, "the browser told of no task");
  return Math.max(...tasks.map((one) => one.tdur)) / 1000;
}

/** Runs in the page. Lists the cells that are cut, and the words, times and states that are broken over lines. */
function findCutTexts() {
  const found = [];
  const isBroken = (range) => new Set([...range.getClientRects()].map((box) => Math.round(box.top))).size > 1;
  for (const cell of document.querySelectorAll("main :is(td, th):not(.clipped, [colspan])")) {
    if (cell.scrollWidth > cell.clientWidth + 1 && !cell.querySelector(".hidden"))
      found.push(cell.textContent);
    const texts = document.createTreeWalker(cell, NodeFilter.SHOW_TEXT);
    for (let text = texts.nextNode(); text; text = texts.nextNode()) {
      if (text.parentElement.closest("code, .hidden")) continue;
      const units = text.parentElement.closest(".state") ? /.+/g : /\d{4}-\d\d-\d\d [\d:]+|[\w:@.]{2,24}/g;
      for (const { 0: unit, index } of text.data.matchAll(units)) {
        const range = new Range();
        range.setStart(text, index);
        range.setEnd(text, index + unit.length);
        if (!/\w{25}/.test(text.data) && isBroken(range)) found.push(unit);
      }
    }
  }
  for (const box of document.querySelectorAll("main .scroll"))
    if (box.scrollWidth > box.clientWidth + 1)
      found.push(`the table ${box.querySelector("caption")?.textContent}`);
  return found;
}

/** What the tables of the page cut or break in a window of 1,360 pixels. */
export async function cutTexts(page) {
  const before = page.viewportSize();
  await page.setViewportSize({ width: 1360, height: before.height });
  const found = await page.evaluate(findCutTexts);
  await page.setViewportSize(before);
  return found;
}

/** A browser of its own, with what a test asks of it; everything that went wrong in it is in `faults`. */
export async function visitor(url, options = {}) {
  const context = await browser.newContext({
    viewport: { width: 1280, height: 900 },
    bypassCSP: true,
    ...options,
  });
  const page = await context.newPage();
  page.setDefaultTimeout(30_000);
  const faults = [];
  page.on("pageerror", (error) => faults.push(error.message));
  const button = (name) => page.getByRole("button", { name, exact: true });
  const title = (name) => page.getByRole("heading", { level: 1, name });
  const person = {
    page,
    faults,
    url,
    button,
    title,
    /** Goes to an address behind `#/` and waits for its heading. */
    open: async (hash, heading) => {
      await page.goto(`${url}#/${hash}`);
      await title(heading).waitFor();
    },
    /** Opens a folded part and gives it. */
    unfold: async (name) => {
      const part = page.locator("details", { has: page.locator("summary", { hasText: name }) });
      await part.locator("summary").first().click();
      return part;
    },
    logIn: async (user = "guest", password = user) => {
      await page.getByLabel("Username").fill(user);
      await page.getByLabel("Password").fill(password);
      await button("Log in").click();
    },
    /** A refused poll can show the login form before the logout has been answered, so this awaits the answer. */
    logOut: (tab = page) =>
      Promise.all([
        tab.waitForResponse((answer) => answer.request().method() === "DELETE" && answer.status() === 204),
        tab.getByRole("button", { name: "Log out" }).click(),
      ]),
    /** Answers the dialog that asks before something is destroyed. One that ends with a `report` is closed. */
    agree: async (words, typed, report) => {
      const dialog = page.getByRole("dialog");
      const act = dialog.getByRole("button", { name: words });
      if (typed !== undefined) {
        await dialog.getByRole("textbox").waitFor();
        assert.ok(await act.isDisabled(), "it must want the name");
        await dialog.getByRole("textbox").fill(typed);
      }
      await act.click();
      if (report) {
        await dialog.getByText(report).waitFor();
        await act.waitFor({ state: "detached" });
        await dialog.getByRole("button", { name: "Close" }).click();
      }
      await dialog.waitFor({ state: "hidden" });
    },
    leave: () => context.close(),
  };
  return person;
}

/** The API as the operator's tools use it, to set a scene. */
export function api(url, user = "guest", password = user) {
  const authorization = `Basic ${Buffer.from(`${user}:${password}`).toString("base64")}`;
  return async (method, path, body) => {
    const answer = await fetch(`${url.replace(HOST, "127.0.0.1")}api${path}`, {
      method,
      headers: { authorization, "content-type": "application/json" },
      ...(body === undefined ? {} : { body: typeof body === "string" ? body : JSON.stringify(body) }),
    });
    const text = await answer.text();
    assert.ok(answer.ok, `${method} ${path}: ${answer.status} ${text}`);
    return text === "" ? undefined : JSON.parse(text);
  };
}
