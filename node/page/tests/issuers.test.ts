import assert from "node:assert/strict";
import test from "node:test";
import { type AuthSettings, offerOf, type ResourceServer, renewalDelay } from "../src/issuers";

const server = (id: string, index: number): ResourceServer => ({
  id,
  index,
  label: id,
  oauth_provider_url: "https://issuer.example",
  oauth_initiated_logon_type: "sp_initiated",
});
const both: AuthSettings = { oauth_resource_servers: { dev: server("dev", 1), prod: server("prod", 0) } };

function offered(settings: AuthSettings, query = "") {
  const offer = offerOf(settings, new URLSearchParams(query));
  return [...offer.servers.map((one) => one.id), ...(offer.passwords ? ["password"] : [])];
}

test("the login page offers the resource servers in order, and a link may choose", () => {
  assert.deepEqual(offered({}), ["password"]);
  assert.deepEqual(offered(both), ["prod", "dev", "password"]);
  assert.deepEqual(offered(both, "preferred_auth_mechanism=oauth2:dev"), ["dev", "prod", "password"]);
  assert.deepEqual(offered(both, "strict_auth_mechanism=oauth2:dev"), ["dev"]);
  assert.deepEqual(offered(both, "strict_auth_mechanism=oauth2:other"), ["prod", "dev", "password"]);
  assert.deepEqual(offered(both, "strict_auth_mechanism=basic"), ["password"]);
  const closed = { ...both, oauth_disable_basic_auth: true };
  assert.deepEqual(offered(closed, "strict_auth_mechanism=basic"), ["prod", "dev"]);
});

test("a token is renewed a minute before its end, or halfway if it is short", () => {
  assert.deepEqual([3600, 120, 10].map(renewalDelay), [3_540_000, 60_000, 5000]);
});
