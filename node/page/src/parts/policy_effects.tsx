/** The table of the queues and exchanges that a change of policies affects. */

import { affected, type EffectGroup, omissions, type PolicyEffects } from "../policy_effect";
import { type Column, Table } from "./table";

const columns: Column<EffectGroup>[] = [
  { id: "names", title: "Queues", cell: affected },
  { id: "values", title: "New values", cell: (group) => group.new_values.join(", ") },
  {
    id: "lost",
    title: "Lost keys",
    cell: (group) => group.lost_keys.length > 0 && <span class="warn">▲ {group.lost_keys.join(", ")}</span>,
  },
  { id: "cause", title: "Cause and risks", cell: (group) => [group.cause, ...group.risks].join(" ") },
  { id: "vhost", title: "Virtual host", cell: (group) => group.vhost, wide: true },
];

export function PolicyEffectTable({ effects }: { effects: PolicyEffects }) {
  const omitted = omissions(effects);
  return (
    <>
      <Table
        caption="What changes for each queue"
        columns={columns}
        rows={effects.groups}
        id={(group) => `${group.vhost} ${group.kind} ${group.names[0]}`}
        empty="The policies of no existing queue would change."
      />
      {omitted && <p class="warn">{omitted}</p>}
    </>
  );
}
