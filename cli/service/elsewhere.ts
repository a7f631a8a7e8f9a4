// Where something is that `explain` did not find as a service: the instance belongs to another one,
// the word is the name of an instance or a node, or the service disappeared long ago. Pure.

import type { Instance } from '../../registry/model/instance.ts';
import { hasEnded, type JournalEntry } from '../../registry/model/journal-entry.ts';
import { nodeNameOf } from '../../registry/model/node.ts';
import { scriptWords, type Wording } from '../../registry/model/wording.ts';
import { timeText } from '../format/wall-time.ts';

export interface Lookup {
  readonly service: string;
  readonly id: string | undefined;
  /** Those of all services. */
  readonly instances: readonly Instance[];
  /** The whole journal. */
  readonly entries: readonly JournalEntry[];
}

/** One sentence without a full stop; undefined if there is no trace of it. */
export function foundElsewhere(
  { service, id, instances, entries }: Lookup,
  words: Wording = scriptWords,
): string | undefined {
  const wanted = id ?? service;
  const other = instances.find((instance) => instance.id === wanted || instance.slot === wanted);
  if (other !== undefined) {
    return `"${wanted}" is an instance of "${other.service}": rollcall explain ${other.service} ${wanted}`;
  }
  const last = entries.findLast(
    (entry) =>
      entry.service.toLowerCase() === service.toLowerCase() &&
      (id === undefined || entry.name === id || entry.slot === id),
  );
  if (last !== undefined) {
    const subject = id === undefined ? `service "${service}"` : `instance "${id}"`;
    // The journal may be up to a minute late.
    const word = hasEnded(last) ? words('has been gone since') : 'disappeared after';
    return `${subject} ${word} ${timeText(last.atMs)}: rollcall service history ${service} --since 7d`;
  }
  const isNode = instances.some((instance) => nodeNameOf(instance) === wanted);
  return isNode || entries.some(({ kind, name }) => kind === 'node' && name === wanted)
    ? `"${wanted}" is a node: rollcall service history --node ${wanted}`
    : undefined;
}
