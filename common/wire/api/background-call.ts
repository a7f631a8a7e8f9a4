// The metadata with which a client says that nobody waits for a call. A core node may hold such a call back
// for a moment, and refuses its writes first under load. etcd ignores it.

import type { Call } from './call.ts';

const name = 'rollcall-background';

export const inBackground: ReadonlyMap<string, string> = new Map([[name, 'true']]);

export function isBackground({ metadata }: Call): boolean {
  return metadata.has(name);
}
