/** The frame around every page: the current user, the menu, and whether the figures are current. */

import { useEffect } from "preact/hooks";
import { time, visible } from "./format";
import { ownRights } from "./granted";
import { opened, useKeys } from "./keys";
import { silentSince, streaming } from "./live";
import { logOut } from "./login";
import { allowedEntries, type Entry, missingTag } from "./menu";
import type { Overview as Totals } from "./model";
import { loadRest, rest } from "./pages";
import { useVhosts } from "./pages/choices";
import { Login } from "./pages/login";
import { Overview } from "./pages/overview";
import { useClusterFacts } from "./parts/absent";
import { HealthBadge } from "./parts/health";
import { chooseVhost, href, lastView, refine, route, vhost } from "./router";
import { session } from "./session";
import { switchTheme } from "./theme";
import { isOwnVisit } from "./visit";

/** Narrows every list to one virtual host. */
function VhostChoice() {
  const names = useVhosts();
  if (names.length < 2 && !vhost.value) return null;
  return (
    <select
      aria-label="Virtual host"
      value={vhost.value}
      onChange={(event) => chooseVhost(event.currentTarget.value)}
    >
      <option value="">all virtual hosts</option>
      {names.map((name) => (
        <option key={name} value={name}>
          {visible(name)}
        </option>
      ))}
    </select>
  );
}

function Banner(props: { totals: Totals | undefined }) {
  const silent = silentSince.value;
  const live = silent ? "off" : streaming.value ? "on" : "polling";
  useEffect(() => {
    document.documentElement.dataset.live = live;
  }, [live]);
  return (
    <header>
      <span class="product">
        {props.totals?.product_name ?? "Warren"} {props.totals?.product_version}
      </span>
      {/* A cluster is named after its first node, which may be down. */}
      <span class="cluster" title="The name of the cluster">
        <span class="faint">Cluster</span> <strong>{visible(props.totals?.cluster_name ?? "")}</strong>
      </span>
      <HealthBadge />
      <span class="controls">
        <span class={silent ? "bad" : "faint"} role="status">
          {silent
            ? `▲ not live since ${time(silent)}: ${props.totals?.node ?? "the node"} does not answer, trying again`
            : `● live, from ${props.totals?.node ?? "…"}`}
        </span>
        <VhostChoice />
        <button
          type="button"
          onClick={() => {
            opened.value = "search";
          }}
        >
          Search <small aria-hidden="true">/</small>
        </button>
        <button type="button" onClick={switchTheme} aria-label="Switch between light and dark">
          ◐
        </button>
        <button
          type="button"
          class="wide"
          aria-label="Keys"
          onClick={() => {
            opened.value = "help";
          }}
        >
          ?
        </button>
        <span class="wide">{session.value?.name}</span>
        <button type="button" onClick={logOut}>
          Log out
        </button>
      </span>
    </header>
  );
}

function Menu(props: { shown: Entry[] }) {
  const [page = ""] = route.value.parts;
  const links = props.shown.map((entry) => (
    <a
      key={entry.title}
      href={lastView.get(entry.to[0] ?? "") ?? href(entry.to)}
      aria-current={page === (entry.to[0] ?? "") ? "page" : undefined}
      title={`g ${entry.key}`}
    >
      {entry.title}
    </a>
  ));
  const now = props.shown.find((entry) => (entry.to[0] ?? "") === page);
  return (
    <nav aria-label="Pages" class="menu">
      <div class="unfolded">{links}</div>
      {/* The key closes it again when another page opens. */}
      <details key={page} class="folded">
        <summary>☰ {now?.title ?? "Pages"}</summary>
        {links}
      </details>
    </nav>
  );
}

function Frame() {
  ownRights(); // This also notices a change of the user's tags.
  const shown = allowedEntries();
  useKeys(shown);
  const totals = useClusterFacts();
  const { parts, query } = route.value;
  const cluster = totals.data?.cluster_name ?? "Warren";
  const others = rest.value;
  const Page = others?.pageFor(parts);
  const lacking = missingTag(parts);
  // Ticks, forms, previews and dialogs belong to one view in one virtual host, and end with it.
  const view = JSON.stringify([parts, vhost.value]);
  // The first page comes first.
  useEffect(() => {
    if (!others) setTimeout(loadRest, parts.length ? 0 : 300);
  }, []);
  useEffect(() => {
    document.title = `${parts.length ? parts.join(" ") : "Overview"} – ${cluster}`;
  }, [parts, cluster]);
  // The address says what is shown, also when the choice was made on another page.
  useEffect(() => {
    const list = parts.length < 2 && shown.some((one) => one.vhost && (one.to[0] ?? "") === (parts[0] ?? ""));
    if (list && vhost.value && !query.has("vhost")) refine({ vhost: vhost.value });
  }, [parts, query]);
  const close = () => {
    opened.value = null;
  };
  return (
    <>
      <button type="button" class="skip" onClick={() => document.querySelector<HTMLElement>("main")?.focus()}>
        Skip to the page
      </button>
      <Banner totals={totals.data} />
      <Menu shown={shown} />
      <main id="main" tabIndex={-1}>
        {lacking ? (
          <h1>This page needs the tag {lacking}</h1>
        ) : parts.length > 0 && !others ? (
          <p class="faint">…</p>
        ) : Page ? (
          <Page key={view} names={parts.slice(1)} />
        ) : (
          <Overview />
        )}
      </main>
      {others && <others.ConfirmDialog key={view} />}
      {others && opened.value === "search" && <others.Search close={close} />}
      {others && opened.value === "help" && <others.Help close={close} />}
    </>
  );
}

export function App() {
  if (!session.value) return <Login />;
  return isOwnVisit.value ? <Frame /> : null;
}
