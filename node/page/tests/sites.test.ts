import assert from "node:assert/strict";
import test from "node:test";
import { type Backup, backupText, type Standby, siteFindings, standbyText } from "../src/sites";

const backup = (hours: number): Backup => ({
  last: { began_ms: 0, age_ms: hours * 3600_000, messages: 1200, bytes: 2048 },
});
const standby = (more: Partial<Standby>): Standby => ({
  role: "standby",
  has_credential: true,
  primary: "east",
  link: "following",
  lag_seconds: 0.2,
  lag_messages: 1,
  ...more,
});
const primary = (more: Partial<Standby>): Standby => ({ role: "primary", has_credential: true, ...more });
const problems = (site: Standby) => siteFindings(undefined, site).map((one) => one.text);

test("only a backup that is older than the alert allows is a problem", () => {
  assert.equal(backupText({ last: null }), "never");
  assert.equal(backupText(backup(3)), "3 h ago: 1,200 messages, 2.0 KiB");
  assert.deepEqual(siteFindings({ last: null }, primary({ has_credential: false })), []);
  assert.deepEqual(siteFindings(backup(25), undefined), []);
  assert.equal(siteFindings(backup(27), undefined)[0]?.text, "The last backup is 1 d 3 h old");
});

test("a standby shows its lag, and never shows an unknown lag as zero", () => {
  assert.equal(standbyText(standby({})), "this cluster follows east: 200 ms and 1 message behind");
  assert.match(standbyText(standby({ link: "copying", lag_seconds: null })), /first copy is not complete/);
  assert.match(standbyText(standby({ lag_messages: null })), /an unknown number of messages behind/);
  assert.deepEqual(problems(standby({})), []);
  assert.deepEqual(problems(standby({ lag_seconds: 120 })), ["This standby is 2 min and 1 message behind"]);
  assert.deepEqual(problems(standby({ link: "connecting", error: "timed out" })), [
    "This standby is not connected to east: timed out",
  ]);
});

test("a primary reports a standby that is missing or far behind", () => {
  const west = { name: "west", connected: true, lag_seconds: 90, lag_messages: 5 };
  assert.equal(standbyText(primary({ has_credential: false })), "none");
  assert.deepEqual(problems(primary({ standbys: [west] })), ["west is 1 min 30 s and 5 messages behind"]);
  assert.deepEqual(problems(primary({ standbys: [{ ...west, connected: false }] })), [
    "No standby cluster is connected",
  ]);
});

test("a fenced cluster has an outage", () => {
  assert.equal(siteFindings(undefined, standby({ role: "fenced" }))[0]?.outage, true);
});
