import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import path from "node:path";
import test from "node:test";

/** The files that a source imports, also for their types only. */
function importsOf(file: string): string[] {
  const named = readFileSync(file, "utf8").matchAll(/(?:from |import\()"(\.[^"]*)"/g);
  return [...named].map(([, name = ""]) => {
    const base = path.join(path.dirname(file), name);
    const found = [`${base}.ts`, `${base}.tsx`, path.join(base, "index.ts")].find((one) => existsSync(one));
    assert.ok(found, `${file} imports ${name}, which is not there`);
    return found;
  });
}

test("the imports form no circle", () => {
  const done = new Set<string>();
  const visit = (file: string, way: string[]) => {
    assert.ok(!way.includes(file), [...way, file].join(" -> "));
    if (done.has(file)) return;
    for (const next of importsOf(file)) visit(next, [...way, file]);
    done.add(file);
  };
  visit(path.join("src", "main.tsx"), []);
  assert.ok(done.has(path.join("src", "pages", "queue.tsx")));
});
