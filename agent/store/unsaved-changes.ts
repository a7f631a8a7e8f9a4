// What the data directory could not save, for the next agent. It is kept in the registry
// (publish/agent-memory.ts), because a disk that refuses a registration also refuses a note
// about it. Definitions stay out of it: everybody can read the registry, and checks may have
// passwords.
//
// Worked example: the disk became read-only, then web-1 was deregistered and db-1 registered ->
// `{"version":"9f1b0c2a 17", "entries":{"service web-1":"removed","service db-1":"changed"}}`.

import type { UnsavedChanges } from '../../registry/records/nodes/agent-memory.ts';

/** Only as many entries as fit into `bytesMax`; removals come first. */
export function withinBytes({ entries, ...rest }: UnsavedChanges, bytesMax: number): UnsavedChanges {
  let bytes = 0;
  const all = Object.entries(entries);
  const ordered = [...all.filter(([, it]) => it === 'removed'), ...all.filter(([, it]) => it !== 'removed')];
  const fitting = ordered.filter((entry) => {
    bytes += Buffer.byteLength(JSON.stringify(entry));
    return bytes <= bytesMax;
  });
  return { ...rest, entries: Object.fromEntries(fitting) };
}
