/** Federation: whether each link runs, and if not, why; the upstreams from which links take messages. */

import { useState } from "preact/hooks";
import { confirm, submit } from "../action";
import { type ApiError, path, remove } from "../api";
import { type FederationLink, settingsOf, type Upstream, upstreamValue, urisOf } from "../federation";
import { count, NONE, visible } from "../format";
import { useLive } from "../live";
import { Field, Fold, Form, Link, State, type Tone, Trouble } from "../parts/basics";
import { Table } from "../parts/table";
import { vhost as chosenVhost } from "../router";
import { may } from "../session";
import { ctlIn } from "../shell";
import { likelyVhost, useChoices, useVhosts } from "./choices";

const TONES: Record<string, Tone> = { running: "good", starting: "warn" };

const localName = (link: FederationLink) => link.exchange ?? link.queue ?? "";
const known = (figure: number | undefined) => (figure === undefined ? NONE : count(figure));

const vhostColumn = {
  id: "vhost",
  title: "Virtual host",
  cell: (one: { vhost: string }) => visible(one.vhost),
  by: (one: { vhost: string }) => one.vhost,
  wide: true,
};

function Links(props: { scope: string }) {
  const live = useLive<FederationLink[]>(`/federation-links${props.scope}`);
  const [refusal, setRefusal] = useState<ApiError>();
  const restart = (link: FederationLink) =>
    remove(`/federation-links/vhost${path(link.vhost, link.id, link.node)}/restart`)
      .then(() => setRefusal(undefined), setRefusal)
      .then(live.again);
  return (
    <section aria-label="Links">
      <h2>Links</h2>
      <Trouble error={live.error ?? refusal} at={live.error ? live.at : 0} />
      <Table<FederationLink>
        caption="Federation links"
        columns={[
          vhostColumn,
          {
            id: "name",
            title: "Exchange or queue",
            by: localName,
            cell: (one) => (
              <>
                {one.type} <Link to={[`${one.type}s`, one.vhost, localName(one)]}>{localName(one)}</Link>
              </>
            ),
          },
          {
            id: "upstream",
            title: "Upstream",
            by: (one) => one.upstream,
            cell: (one) => (
              <>
                {visible(one.upstream)}{" "}
                <small class="faint">
                  {one.uri} {visible(one.upstream_exchange ?? one.upstream_queue ?? "")}
                </small>
              </>
            ),
          },
          {
            id: "state",
            title: "State",
            by: (one) => one.status,
            cell: (one) => (
              <>
                <State tone={TONES[one.status] ?? "bad"}>{one.status}</State>
                {one.error && <div class="bad">{one.error}</div>}
                {one.warning && <div class="warn">{one.warning}</div>}
              </>
            ),
          },
          { id: "node", title: "Node", cell: (one) => one.node || NONE, by: (one) => one.node, wide: true },
          {
            id: "moved",
            title: "Moved",
            cell: (one) => known(one.forwarded),
            by: (one) => one.forwarded,
            number: true,
          },
          {
            id: "pending",
            title: "Pending",
            cell: (one) => known(one.pending),
            by: (one) => one.pending,
            number: true,
            wide: true,
          },
          {
            id: "acts",
            title: <span class="hidden">Actions</span>,
            number: true,
            cell: (one) =>
              one.node &&
              may("policymaker") && (
                <button
                  type="button"
                  aria-label={`Restart the link of ${localName(one)} to ${one.upstream}`}
                  onClick={() => restart(one)}
                >
                  Restart
                </button>
              ),
          },
        ]}
        rows={live.data}
        id={(one) => `${one.vhost} ${one.id}`}
        empty="There are no links. A policy with the key federation-upstream creates them."
        standard="name"
      />
    </section>
  );
}

function AddUpstream(props: { added: () => void }) {
  const vhosts = useVhosts();
  const choices = useChoices();
  return (
    <Form
      action="Add upstream"
      send={async (answers) => {
        const { vhost = "/", name = "" } = answers;
        const address = `/parameters/federation-upstream${path(vhost, name)}`;
        const isSet = await submit({
          what: `Replace upstream ${visible(name)}`,
          name,
          steps: [{ method: "PUT", path: address, body: { value: upstreamValue(answers) } }],
          changed: props.added,
        });
        if (!isSet) return undefined;
        return `${name} is set. A policy with federation-upstream=${name} links exchanges or queues to it.`;
      }}
    >
      <Field label="Virtual host" name="vhost" options={vhosts} value={likelyVhost(vhosts)} />
      <Field label="Name" name="name" required />
      <Field
        label="URI"
        name="uri"
        required
        hint="As amqp://user:password@host; several with spaces between"
      />
      <Field label="Acknowledgement mode" name="ack-mode" options={choices("ack_modes")} value="on-confirm" />
      <Field label="Prefetch count" name="prefetch-count" type="number" />
      <Field label="Reconnect delay" name="reconnect-delay" type="number" hint="In seconds" />
      <Field
        label="Trust user-id"
        name="trust-user-id"
        options={[
          ["false", "no"],
          ["true", "yes"],
        ]}
      />
      <Field label="Upstream exchange" name="exchange" hint="Empty: the federated exchange's own name" />
      <Field label="Max hops" name="max-hops" type="number" hint="For exchanges" />
      <Field
        label="Expires"
        name="expires"
        type="number"
        hint="In ms, for an exchange link's queue upstream"
      />
      <Field label="Message TTL" name="message-ttl" type="number" hint="In ms, for that queue" />
      <Field
        label="Queue type"
        name="queue-type"
        options={[["", "default"], ...choices("queue_types").filter((type) => type !== "stream")]}
        hint="Of that queue"
      />
      <Field label="Upstream queue" name="queue" hint="Empty: the federated queue's own name" />
    </Form>
  );
}

function Upstreams(props: { scope: string }) {
  const live = useLive<Upstream[]>(`/parameters/federation-upstream${props.scope}`, 5000);
  const drop = (one: Upstream) =>
    confirm({
      what: `Delete upstream ${visible(one.name)}`,
      vhost: one.vhost,
      command: ctlIn(one.vhost, "clear_parameter", "federation-upstream", one.name),
      steps: [{ method: "DELETE", path: `/parameters/federation-upstream${path(one.vhost, one.name)}` }],
      changed: live.again,
    });
  const lines = (texts: string[]) => texts.map((text) => <div key={text}>{text}</div>);
  return (
    <section aria-label="Upstreams">
      <h2>Upstreams</h2>
      <Trouble error={live.error} at={live.at} />
      <Table<Upstream>
        caption="Federation upstreams"
        columns={[
          vhostColumn,
          { id: "name", title: "Name", cell: (one) => visible(one.name), by: (one) => one.name },
          { id: "uri", title: "URI", cell: (one) => lines(urisOf(one)) },
          { id: "settings", title: "Settings", cell: (one) => lines(settingsOf(one)), wide: true },
          {
            id: "acts",
            title: <span class="hidden">Actions</span>,
            number: true,
            cell: (one) => (
              <button type="button" aria-label={`Delete ${one.name}`} onClick={() => drop(one)}>
                Delete
              </button>
            ),
          },
        ]}
        rows={live.data}
        id={(one) => `${one.vhost} ${one.name}`}
        empty="There are no upstreams."
        standard="name"
      />
      <Fold title="Add an upstream">
        <AddUpstream added={live.again} />
      </Fold>
    </section>
  );
}

export function Federation() {
  const scope = chosenVhost.value ? path(chosenVhost.value) : "";
  return (
    <>
      <h1>Federation{chosenVhost.value ? ` of ${chosenVhost.value}` : ""}</h1>
      {may("monitoring") && <Links scope={scope} />}
      {may("policymaker") && <Upstreams scope={scope} />}
    </>
  );
}
