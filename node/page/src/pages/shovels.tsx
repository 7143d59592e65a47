/** Shovels: what moves messages, whether it runs, and if not, why. */

import { confirm, submit } from "../action";
import { path, remove } from "../api";
import { count, NONE, visible } from "../format";
import { grantedWithin } from "../granted";
import { useLive } from "../live";
import type { Shovel } from "../model";
import { Field, Fold, Form, State, type Tone, Trouble } from "../parts/basics";
import { Table } from "../parts/table";
import { vhost as chosenVhost } from "../router";
import { may } from "../session";
import { ctlIn } from "../shell";
import { here } from "../shovel";
import { likelyVhost, useVhosts } from "./choices";

const TONES: Record<Shovel["state"], Tone> = {
  running: "good",
  blocked: "warn",
  starting: "warn",
  terminated: "bad",
};

function End(props: {
  uri: string | undefined;
  queue?: string | undefined;
  exchange?: string | undefined;
  address?: string | undefined;
}) {
  const other = props.address ? `address ${props.address}` : NONE;
  const place = props.queue ? `queue ${props.queue}` : props.exchange ? `exchange ${props.exchange}` : other;
  return (
    <>
      {place} <small class="faint">{props.uri}</small>
    </>
  );
}

/** An end of the form: a broker and what is there. */
const uriOf = (given: string | undefined, vhost: string) => given || here(vhost);

export function Shovels() {
  const scope = chosenVhost.value ? path(chosenVhost.value) : "";
  const live = useLive<Shovel[]>(`/shovels${scope}`);
  const vhosts = useVhosts();
  return (
    <>
      <h1>Shovels{chosenVhost.value ? ` of ${chosenVhost.value}` : ""}</h1>
      <Trouble error={live.error} at={live.at} />
      <Table
        caption="Shovels"
        columns={[
          {
            id: "vhost",
            title: "Virtual host",
            cell: (one) => visible(one.vhost),
            by: (one) => one.vhost,
            wide: true,
          },
          { id: "name", title: "Name", cell: (one) => visible(one.name), by: (one) => one.name },
          {
            id: "state",
            title: "State",
            by: (one) => one.state,
            cell: (one) => (
              <>
                <State tone={TONES[one.state]}>{one.state}</State>
                {one.reason && <div class="bad">{one.reason}</div>}
                {one.warning && <div class="warn">{one.warning}</div>}
              </>
            ),
          },
          {
            id: "from",
            title: "From",
            cell: (one) => (
              <End
                uri={one.src_uri}
                queue={one.src_queue}
                exchange={one.src_exchange}
                address={one.src_address}
              />
            ),
            wide: true,
          },
          {
            id: "to",
            title: "To",
            cell: (one) => (
              <End
                uri={one.dest_uri}
                queue={one.dest_queue}
                exchange={one.dest_exchange}
                address={one.dest_address}
              />
            ),
            wide: true,
          },
          {
            id: "moved",
            title: "Moved",
            cell: (one) => count(one.forwarded),
            by: (one) => one.forwarded,
            number: true,
          },
          {
            id: "left",
            title: "Left",
            cell: (one) => (one.remaining === undefined ? NONE : count(one.remaining)),
            by: (one) => one.remaining,
            number: true,
          },
          {
            id: "acts",
            title: <span class="hidden">Acts</span>,
            number: true,
            cell: (one) => (
              <span class="buttons">
                {grantedWithin(one.vhost) && (
                  <button
                    type="button"
                    aria-label={`Restart ${one.name}`}
                    onClick={() =>
                      remove(`/shovels/vhost${path(one.vhost, one.name)}/restart`).then(
                        live.again,
                        live.again,
                      )
                    }
                  >
                    Restart
                  </button>
                )}
                {may("policymaker") && (
                  <button
                    type="button"
                    aria-label={`Delete ${one.name}`}
                    onClick={() =>
                      confirm({
                        what: `Delete shovel ${visible(one.name)}`,
                        vhost: one.vhost,
                        command: ctlIn(one.vhost, "delete_shovel", one.name),
                        steps: [{ method: "DELETE", path: `/parameters/shovel${path(one.vhost, one.name)}` }],
                        changed: live.again,
                      })
                    }
                  >
                    Delete
                  </button>
                )}
              </span>
            ),
          },
        ]}
        rows={live.data}
        id={(one) => `${one.vhost} ${one.name}`}
        empty="There are no shovels."
        standard="name"
      />
      {may("policymaker") && (
        <Fold title="Add a shovel">
          <Form
            action="Add shovel"
            send={async (answers) => {
              const { vhost = "/", name = "" } = answers;
              const value = {
                "src-uri": uriOf(answers.from, vhost),
                "src-queue": answers.source ?? "",
                "dest-uri": uriOf(answers.to, vhost),
                "dest-queue": answers.target ?? "",
                "src-delete-after": answers.end ?? "never",
              };
              const isSet = await submit({
                what: `Replace shovel ${visible(name)}`,
                name,
                steps: [{ method: "PUT", path: `/parameters/shovel${path(vhost, name)}`, body: { value } }],
                changed: live.again,
              });
              return isSet ? `${name} begins.` : undefined;
            }}
          >
            <Field label="Virtual host" name="vhost" options={vhosts} value={likelyVhost(vhosts)} />
            <Field label="Name" name="name" required />
            <Field
              label="From the broker"
              name="from"
              hint="As amqp://user:password@host; empty: this cluster"
            />
            <Field label="From the queue" name="source" required />
            <Field label="To the broker" name="to" hint="Empty: this cluster" />
            <Field label="To the queue" name="target" required hint="It is declared if it is missing" />
            <Field
              label="It ends"
              name="end"
              options={[
                ["never", "never"],
                ["queue-length", "when what is there now is moved"],
              ]}
            />
          </Form>
        </Fold>
      )}
    </>
  );
}
