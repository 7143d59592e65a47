/** The words for the source of a queue's setting. The broker decides which value applies. */

import { visible } from "./format";
import type { SettingSource } from "./model";

const SOURCES: Record<string, string> = {
  operator_policy: "operator policy",
  command: "set_stream_retention_policy",
  placement: "the cluster's placement of copies",
  suspended: "suspended in a standby or an inert copy",
  ignored: "ignored by this queue",
};

export function sourceText({ source, policy, key }: SettingSource): string {
  return [SOURCES[source] ?? source, visible(policy ?? key)].filter(Boolean).join(" ");
}
