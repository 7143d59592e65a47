/** Exchanges: whether messages arrive, and where a key would lead. */

import { path, put } from "../api";
import { readArguments } from "../arguments";
import { rate, visible } from "../format";
import { grantedWithin } from "../granted";
import { useLive } from "../live";
import { type Exchange, rateOf } from "../model";
import { Field, Fold, Form, Link, Trouble } from "../parts/basics";
import { type Column, Filter, matching, Table } from "../parts/table";
import { vhost as chosenVhost } from "../router";
import { likelyVhost, useChoices, useVhosts } from "./choices";
import type { PageProps } from "./props";

export const shownName = (name: string) => name || "(default exchange)";

const columns: Column<Exchange>[] = [
  {
    id: "name",
    title: "Name",
    cell: (one) => (
      <Link to={["exchanges", one.vhost, one.name || "amq.default"]}>{shownName(one.name)}</Link>
    ),
    by: (one) => one.name,
  },
  {
    id: "in_vhost",
    title: "Virtual host",
    cell: (one) => visible(one.vhost),
    by: (one) => one.vhost,
    wide: true,
  },
  { id: "type", title: "Type", cell: (one) => one.type, by: (one) => one.type },
  {
    id: "features",
    title: "Features",
    cell: (one) =>
      [one.durable && "durable", one.auto_delete && "auto delete", one.internal && "internal", one.policy]
        .filter(Boolean)
        .join(", "),
    wide: true,
  },
  {
    id: "in",
    title: "In /s",
    cell: (one) => rate(rateOf(one.message_stats, "publish_in")),
    by: (one) => rateOf(one.message_stats, "publish_in"),
    number: true,
  },
  {
    id: "out",
    title: "Out /s",
    cell: (one) => rate(rateOf(one.message_stats, "publish_out")),
    by: (one) => rateOf(one.message_stats, "publish_out"),
    number: true,
  },
];

export function Exchanges({ names: [named] }: PageProps) {
  const within = named ?? chosenVhost.value;
  const exchanges = useLive<Exchange[]>(`/exchanges${within ? path(within) : ""}`, 3000);
  const choices = useChoices();
  const vhosts = useVhosts().filter((one) => grantedWithin(one, "configure"));
  return (
    <>
      <h1>Exchanges{within ? ` of ${within}` : ""}</h1>
      <p>
        <Filter label="Name contains" />
      </p>
      <Trouble error={exchanges.error} at={exchanges.at} />
      <Table
        caption="Exchanges"
        columns={columns}
        rows={matching(exchanges.data, (one) => [shownName(one.name)])}
        id={(one) => `${one.vhost} ${one.name}`}
        empty="No exchange has such a name."
        standard="name"
      />
      {vhosts.length > 0 && (
        <Fold title="Add an exchange">
          <Form
            action="Add exchange"
            send={async (answers) => {
              await put(`/exchanges${path(answers.vhost ?? "/", answers.name ?? "")}`, {
                type: answers.type ?? "direct",
                durable: answers.durable === "durable",
                auto_delete: answers.auto_delete === "yes",
                internal: answers.internal === "yes",
                arguments: readArguments(answers.arguments ?? ""),
              });
              exchanges.again();
              return `Exchange ${answers.name} is there.`;
            }}
          >
            <Field label="Virtual host" name="vhost" options={vhosts} value={likelyVhost(vhosts)} />
            <Field label="Name" name="name" required />
            <Field label="Type" name="type" options={choices("exchange_types")} value="direct" />
            <Field label="Durability" name="durable" options={["durable", "transient"]} />
            <Field label="Auto delete" name="auto_delete" options={["no", "yes"]} />
            <Field label="Internal" name="internal" options={["no", "yes"]} />
            <Field
              label="Arguments"
              name="arguments"
              rows={2}
              hint="One name=value a line, as alternate-exchange=lost"
            />
          </Form>
        </Fold>
      )}
    </>
  );
}
