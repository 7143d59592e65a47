/** Which keys do what. */

import { allowedEntries } from "../menu";
import { Dialog } from "./dialog";

const KEYS: [keys: string, what: string][] = [
  ["/", "search everything"],
  ["f", "the filter of this list"],
  ["j k", "next and previous row; Enter opens it"],
  ["?", "this list"],
  ["Esc", "closes a dialog"],
];

export function Help(props: { close: () => void }) {
  return (
    <Dialog title="Keys" close={props.close}>
      <dl class="keys">
        {[...KEYS, ...allowedEntries().map((entry): [string, string] => [`g ${entry.key}`, entry.title])].map(
          ([keys, what]) => (
            <div key={keys}>
              <dt>
                <kbd>{keys}</kbd>
              </dt>
              <dd>{what}</dd>
            </div>
          ),
        )}
      </dl>
    </Dialog>
  );
}
