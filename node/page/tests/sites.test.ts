import assert from "node:assert/strict";
import test from "node:test";
import { type Backup, backupText, type Standby, standbyText } from "../src/sites";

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

test("a backup is shown with its age and size", () => {
  assert.equal(backupText({ last: null }), "never");
  assert.equal(backupText(backup(3)), "3 h ago: 1,200 messages, 2.0 KiB");
});

test("a standby shows its lag, and never shows an unknown lag as zero", () => {
  assert.equal(standbyText(standby({})), "this cluster follows east: 200 ms and 1 message behind");
  assert.match(standbyText(standby({ link: "copying", lag_seconds: null })), /first copy is not complete/);
  assert.match(standbyText(standby({ lag_messages: null })), /an unknown number of messages behind/);
});

test("a primary shows the lag of each standby", () => {
  const west = { name: "west", connected: true, lag_seconds: 90, lag_messages: 5 };
  assert.equal(standbyText(primary({ has_credential: false })), "none");
  assert.equal(standbyText(primary({ standbys: [west] })), "west: 1 min 30 s and 5 messages behind");
});
