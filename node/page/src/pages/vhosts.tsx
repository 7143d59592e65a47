/** Virtual hosts, and limits on them and on users. */

import type { ComponentChildren } from "preact";
import { confirm, submit } from "../action";
import { path } from "../api";
import { withLosses } from "../counts";
import { bytes, count, figure, NONE, rate, visible } from "../format";
import { typedNumber } from "../json";
import { useLive } from "../live";
import { type Counts, type Permission, rateOf, type Vhost } from "../model";
import { AbsentNodes } from "../parts/absent";
import {
  type Answers,
  Facts,
  Field,
  Fold,
  Form,
  Gauge,
  Link,
  Missing,
  State,
  Trouble,
} from "../parts/basics";
import { Table } from "../parts/table";
import { summary } from "../rights";
import { go } from "../router";
import { may } from "../session";
import { shell } from "../shell";
import { likelyVhost, useChoices, useVhosts } from "./choices";
import type { PageProps } from "./props";

const removeVhost = (one: Vhost, changed: () => void) =>
  confirm({
    what: (counts) => `Delete virtual host ${visible(one.name)}${withLosses(counts)}`,
    name: one.name,
    command: shell(["rabbitmqctl", "delete_vhost"], one.name),
    steps: [{ method: "DELETE", path: `/vhosts${path(one.name)}` }],
    changed,
  });

export function Vhosts() {
  const vhosts = useLive<Vhost[]>("/vhosts", 5000);
  const choices = useChoices();
  return (
    <>
      <h1>Virtual Hosts</h1>
      <Trouble error={vhosts.error} at={vhosts.at} />
      <Table
        caption="Virtual hosts"
        columns={[
          {
            id: "name",
            title: "Name",
            cell: (one) => <Link to={["vhosts", one.name]}>{one.name}</Link>,
            by: (one) => one.name,
          },
          { id: "description", title: "Description", cell: (one) => one.description, wide: true },
          {
            id: "ready",
            title: "Ready",
            cell: (one) => figure(one, one.messages_ready),
            by: (one) => one.messages_ready,
            number: true,
          },
          {
            id: "unacked",
            title: "Unacked",
            cell: (one) => figure(one, one.messages_unacknowledged),
            by: (one) => one.messages_unacknowledged,
            number: true,
          },
          {
            id: "stored",
            title: "Stored",
            cell: (one) => figure(one, one.stored_bytes, bytes),
            by: (one) => one.stored_bytes,
            number: true,
            wide: true,
          },
          {
            id: "delete",
            title: <span class="hidden">Acts</span>,
            number: true,
            cell: (one) =>
              may("administrator") && (
                <button
                  type="button"
                  aria-label={`Delete ${one.name}`}
                  onClick={() => removeVhost(one, vhosts.again)}
                >
                  Delete
                </button>
              ),
          },
        ]}
        rows={vhosts.data}
        id={(one) => one.name}
        empty="You have no access to any virtual host."
        standard="name"
      />
      {may("administrator") && (
        <Fold title="Add a virtual host">
          <Form
            action="Add virtual host"
            send={async ({ name = "", description = "", type }) => {
              const body = { description, ...(type ? { default_queue_type: type } : {}) };
              const isSet = await submit({
                what: `Change virtual host ${visible(name)}`,
                steps: [{ method: "PUT", path: `/vhosts${path(name)}`, body }],
                changed: vhosts.again,
              });
              return isSet ? `${name} is there. Users need permissions in it.` : undefined;
            }}
          >
            <Field label="Name" name="name" required />
            <Field label="Description" name="description" />
            <Field
              label="Queues are, unless they say otherwise"
              name="type"
              options={[["", "as the node's default"], ...choices("queue_types")]}
            />
          </Form>
        </Fold>
      )}
    </>
  );
}

function Entrants({ name }: { name: string }) {
  const permissions = useLive<Permission[]>(`/vhosts${path(name)}/permissions`, 5000);
  return (
    <>
      <h2>Who may enter</h2>
      <Table
        caption="Who may enter"
        columns={[
          {
            id: "user",
            title: "User",
            cell: (each) => <Link to={["users", each.user]}>{each.user}</Link>,
            by: (each) => each.user,
          },
          { id: "rights", title: "May", cell: summary },
        ]}
        rows={permissions.data}
        id={(each) => each.user}
        empty="Nobody."
        standard="user"
      />
    </>
  );
}

export function VhostPage({ names: [name = ""] }: PageProps) {
  const live = useLive<Vhost>(`/vhosts${path(name)}`);
  if (live.error?.status === 404) return <Missing kind="virtual host" names={[name]} list="vhosts" />;
  const one = live.data;
  return (
    <>
      <h1>Virtual host {visible(name)}</h1>
      <Trouble error={live.error} at={live.at} />
      {one && (
        <Facts
          of={[
            ["Description", one.description || "none"],
            ["Ready", figure(one, one.messages_ready)],
            ["Unacked", figure(one, one.messages_unacknowledged)],
            ["Publish", `${rate(rateOf(one.message_stats, "publish"))}/s`],
            ["Deliver", `${rate(rateOf(one.message_stats, "deliver_get"))}/s`],
            ...Object.entries(one.cluster_state ?? {}).map(([node, state]): [string, ComponentChildren] => [
              node,
              <State key={node} tone={state === "running" ? "good" : "bad"}>
                {state}
              </State>,
            ]),
          ]}
        />
      )}
      <AbsentNodes what="The rates" />
      <p class="buttons">
        <Link to={["queues"]} query={{ vhost: name }}>
          Its queues
        </Link>
        <Link to={["exchanges"]} query={{ vhost: name }}>
          Its exchanges
        </Link>
        <Link to={["policies"]} query={{ vhost: name }}>
          Its policies
        </Link>
      </p>
      {may("administrator") && <Entrants name={name} />}
      {one && may("administrator") && (
        <p>
          <button
            type="button"
            class="danger"
            onClick={() => removeVhost(one, live.again).then((isGone) => isGone && go(["vhosts"]))}
          >
            Delete virtual host
          </button>
        </p>
      )}
    </>
  );
}

interface Limited {
  vhost?: string;
  user?: string;
  value: Record<string, number>;
}

interface Quota {
  scope: string;
  name: string;
  limit: string;
  used: number | null;
  counts?: Counts;
  waiting_publishers: number;
}

const RATE_LIMITS = ["max-publish-rate", "max-publish-byte-rate"];
const LIMIT_HINT = "Rates are per second and sizes are in bytes, for the whole cluster.";

/** A figure in the unit of its limit. */
const amount = (limit: string, figure: number) =>
  (limit.includes("byte") ? bytes(figure) : count(figure)) + (RATE_LIMITS.includes(limit) ? "/s" : "");

export function Limits() {
  const quotas = useLive<Quota[]>("/quotas", 2000);
  const usage = new Map((quotas.data ?? []).map((one) => [`${one.scope} ${one.name} ${one.limit}`, one]));
  const vhostLimits = useLive<Limited[]>("/vhost-limits", 5000);
  const userLimits = useLive<Limited[]>("/user-limits", 5000);
  const vhosts = useVhosts();
  const choices = useChoices();
  const rows = [...(vhostLimits.data ?? []), ...(userLimits.data ?? [])].flatMap((one) =>
    Object.entries(one.value).map(([limit, most]) => ({
      kind: one.vhost === undefined ? "user" : "vhost",
      of: one.vhost ?? one.user ?? "",
      limit,
      most,
      use: usage.get(`${one.vhost === undefined ? `user ${one.user}` : `vhost ${one.vhost}`} ${limit}`),
    })),
  );
  const again = () => {
    quotas.again();
    vhostLimits.again();
    userLimits.again();
  };
  const setLimit = (kind: "vhost" | "user") => async (answers: Answers) => {
    const { [kind]: of = "", limit = "", value } = answers;
    const isSet = await submit({
      what: `Change the limit of ${visible(of)}`,
      steps: [
        { method: "PUT", path: `/${kind}-limits${path(of, limit)}`, body: { value: typedNumber(value) } },
      ],
      changed: again,
    });
    return isSet ? "Set." : undefined;
  };
  return (
    <>
      <h1>Limits</h1>
      <Trouble error={vhostLimits.error ?? userLimits.error} />
      <Table
        caption="Limits"
        columns={[
          {
            id: "of",
            title: "Of",
            cell: (one) => `${one.kind === "vhost" ? "virtual host" : "user"} ${one.of}`,
            by: (one) => one.of,
          },
          { id: "limit", title: "Limit", cell: (one) => one.limit },
          {
            id: "most",
            title: "At most",
            cell: (one) => (one.most < 0 ? "no limit" : amount(one.limit, one.most)),
            number: true,
          },
          {
            id: "used",
            title: "In use",
            cell: (one) =>
              one.use?.counts ? (
                figure(one.use, one.use.used, bytes)
              ) : one.use && one.most >= 0 ? (
                <Gauge
                  label={`Use of ${one.limit}`}
                  used={one.use.used ?? undefined}
                  of={one.most}
                  plain={!one.limit.includes("byte")}
                />
              ) : (
                NONE
              ),
            by: (one) => (one.use?.used ?? -1) / Math.max(one.most, 1),
          },
          {
            id: "waiting",
            title: "Publishers slowed",
            cell: (one) => (RATE_LIMITS.includes(one.limit) ? count(one.use?.waiting_publishers) : ""),
            number: true,
          },
          {
            id: "clear",
            title: <span class="hidden">Acts</span>,
            number: true,
            cell: (one) =>
              may("administrator") && (
                <button
                  type="button"
                  onClick={() =>
                    confirm({
                      what: `Clear the limit of ${visible(one.of)}`,
                      steps: [{ method: "DELETE", path: `/${one.kind}-limits${path(one.of, one.limit)}` }],
                      changed: again,
                    })
                  }
                >
                  Clear
                </button>
              ),
          },
        ]}
        rows={vhostLimits.data && userLimits.data ? rows : undefined}
        id={(one) => `${one.kind} ${one.of} ${one.limit}`}
        empty="Nothing is limited."
        standard="of"
      />
      {may("administrator") && (
        <Fold title="Limit a virtual host">
          <Form action="Set limit" send={setLimit("vhost")}>
            <Field label="Virtual host" name="vhost" options={vhosts} value={likelyVhost(vhosts)} />
            <Field label="Limit" name="limit" options={choices("vhost_limits")} required />
            <Field label="At most" name="value" type="number" required hint={LIMIT_HINT} />
          </Form>
        </Fold>
      )}
      {may("administrator") && (
        <Fold title="Limit a user">
          <Form action="Set limit" send={setLimit("user")}>
            <Field label="User" name="user" required />
            <Field label="Limit" name="limit" options={choices("user_limits")} required />
            <Field label="At most" name="value" type="number" required hint={LIMIT_HINT} />
          </Form>
        </Fold>
      )}
    </>
  );
}
