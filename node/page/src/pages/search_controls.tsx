/** The controls of a search of messages: where it begins, and how far it has come. */

import { count } from "../format";
import type { useMessageSearch } from "../message_search";
import { refine, route } from "../router";
import { gaps } from "../search_state";

/** The parameters of the route that say where the listing begins. */
export function startOf(view: URLSearchParams, isStream: boolean): Record<string, string> {
  const start: Record<string, string> = view.get("order") === "newest" ? { newest: "true" } : {};
  const ms = Date.parse(view.get("time") ?? "");
  if (isStream && view.get("offset")) return { ...start, offset: view.get("offset") ?? "" };
  return isStream && ms >= 0 ? { ...start, time: String(ms) } : start;
}

export function StartChoice(props: { isStream: boolean }) {
  const { query } = route.value;
  return (
    <>
      <select
        aria-label="Order"
        value={query.get("order") ?? ""}
        onChange={(event) => refine({ order: event.currentTarget.value })}
      >
        <option value="">oldest first</option>
        <option value="newest">newest first</option>
      </select>
      {props.isStream && (
        <>
          <label>
            From offset{" "}
            <input
              inputMode="numeric"
              size={10}
              value={query.get("offset") ?? ""}
              onInput={(event) => refine({ offset: event.currentTarget.value, time: null })}
            />
          </label>
          <label>
            or time{" "}
            <input
              type="datetime-local"
              step={1}
              value={query.get("time") ?? ""}
              onInput={(event) => refine({ time: event.currentTarget.value, offset: null })}
            />
          </label>
        </>
      )}
    </>
  );
}

export function SearchProgress({ search }: { search: ReturnType<typeof useMessageSearch> }) {
  const { looked, isRunning } = search;
  const { examined = 0, left = 0 } = looked ?? {};
  return (
    <>
      <p class="buttons">
        {isRunning && (
          <>
            <progress
              aria-label="Progress of the search"
              {...(examined ? { value: examined, max: examined + left } : {})}
            />
            <button type="button" onClick={search.cancel}>
              Cancel
            </button>
          </>
        )}
        {looked && (
          <output class="faint">
            {count(examined)} examined, {looked.next ? `at most ${count(left)} left` : "none left"}
          </output>
        )}
      </p>
      {looked &&
        gaps(looked).map((gap) => (
          <p key={gap} class="warn">
            ▲ {gap}
          </p>
        ))}
    </>
  );
}
