/** The verdict in the header of every view, and in full on the overview. Both show the same answer. */

import { signal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import { count } from "../format";
import { type Live, silentSince, useLive } from "../live";
import { missingTag } from "../menu";
import { href } from "../router";
import { type Finding, headline, placeOf, SIGNS, spareNodes, TONES, type Verdict } from "../verdict";
import { Fold, Link } from "./basics";

const latest = signal<Pick<Live<Verdict>, "data" | "error">>({ data: undefined, error: undefined });

/** An earlier verdict says nothing about a cluster that has ceased to answer. */
const current = () => (latest.value.error || silentSince.value ? undefined : latest.value.data);
const isUnknown = () => latest.value.error !== undefined || silentSince.value !== 0;

export function HealthBadge() {
  const { data, error } = useLive<Verdict>("/verdict", 2000);
  useEffect(() => {
    latest.value = { data, error };
    return () => {
      latest.value = { data: undefined, error: undefined };
    };
  }, [data, error]);
  const verdict = current();
  if (!verdict) return <span class="health faint">{isUnknown() ? "? Health unknown" : "…"}</span>;
  return (
    <a class={`health ${TONES[verdict.level]}`} href={href([])} title={verdict.fault_tolerance ?? ""}>
      {SIGNS[verdict.level]} {headline(verdict)}
      {verdict.can_lose !== null && ` · ${spareNodes(verdict.can_lose)}`}
    </a>
  );
}

function Item({ finding }: { finding: Finding }) {
  const { to, action } = placeOf(finding);
  return (
    <li class={finding.level === "outage" ? "outage" : undefined}>
      {finding.text} {!missingTag(to) && <Link to={to}>{action}</Link>}
      {finding.advice && <p class="advice">{finding.advice}</p>}
      {finding.last_resort && (
        <Fold title="If the nodes cannot be brought back">
          <p class="advice">This can lose messages: {finding.last_resort}.</p>
        </Fold>
      )}
    </li>
  );
}

function Findings({ found }: { found: Finding[] }) {
  // A line keeps its element while its figures change.
  return (
    <ul aria-live="polite">
      {found.map((one, at) => (
        <Item key={`${at} ${one.kind} ${one.name}`} finding={one} />
      ))}
    </ul>
  );
}

const MOST = 8;

export function FullVerdict() {
  const verdict = current();
  if (!verdict)
    return (
      <p class="verdict faint">
        {isUnknown() ? `The cluster's health is unknown. ${latest.value.error?.message ?? ""}` : "Looking …"}
      </p>
    );
  const { findings, level, unexamined } = verdict;
  const title = `${SIGNS[level]} ${verdict.text}`;
  return (
    <section class={`verdict ${TONES[level]}`} aria-label={findings.length ? "What needs you" : "Verdict"}>
      {findings.length ? <h2>{title}</h2> : <p>{title}</p>}
      {findings.length > 0 && <Findings found={findings.slice(0, MOST)} />}
      {findings.length > MOST && (
        <Fold title={`and ${count(findings.length - MOST)} more`}>
          <Findings found={findings.slice(MOST)} />
        </Fold>
      )}
      {unexamined.length > 0 && <p class="faint">Not examined: {unexamined.join("; ")}.</p>}
    </section>
  );
}
