import assert from "node:assert/strict";
import test from "node:test";

test("a request that was cancelled before it began is not sent", async () => {
  const sent: string[] = [];
  Object.assign(globalThis, {
    sessionStorage: { getItem: () => null, removeItem: () => undefined },
    fetch: async (address: string) => {
      sent.push(address);
      return new Response("{}");
    },
  });
  const { get } = await import("../src/api");
  await get("/wanted", new AbortController().signal);
  await assert.rejects(get("/cancelled", AbortSignal.abort()), { name: "AbortError" });
  assert.deepEqual(sent, ["api/wanted"]);
});
