/** The settings that a queue obeys, as the broker reports them. */

import { value, visible } from "../format";
import type { Setting } from "../model";
import { Fold } from "../parts/basics";
import { type Column, Table } from "../parts/table";
import { sourceText } from "../settings";

const shown = (of: unknown) => (of === null ? "none" : visible(value(of)) || '""');

const columns: Column<Setting>[] = [
  { id: "setting", title: "Setting", cell: (one) => visible(one.name) },
  { id: "value", title: "Value", cell: (one) => shown(one.value) },
  { id: "source", title: "From", cell: sourceText },
  {
    id: "unused",
    title: "Without effect",
    cell: (one) =>
      one.unused.map((other) => (
        <div key={`${other.source} ${other.key}`}>
          <s>{shown(other.value)}</s> from {sourceText(other)}
        </div>
      )),
  },
];

const isDefault = (one: Setting) => ["default", "placement"].includes(one.source) && one.unused.length === 0;

export function QueueSettings({ settings }: { settings: Setting[] | undefined }) {
  return (
    <>
      <Table
        caption="Settings and where each comes from"
        columns={columns}
        rows={settings?.filter((one) => !isDefault(one))}
        id={(one) => `${one.name} ${one.source} ${one.unused[0]?.source}`}
        empty="Neither arguments nor a policy: the defaults."
      />
      <Fold title="Defaults">
        <Table
          caption="Default settings"
          columns={columns.slice(0, 3)}
          rows={settings?.filter(isDefault)}
          id={(one) => one.name}
          empty="No setting has its default."
        />
      </Fold>
    </>
  );
}
