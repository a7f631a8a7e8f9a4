// What to do when the cluster does not let this agent write one of its keys: its role has a
// permission for each service, and a new service needs another one.

import { isApiError } from '../../common/wire/api/errors.ts';
import { nodeOfSlot } from '../records/layouts/instance-slot.ts';
import { parseKey } from '../records/layouts/key-layout.ts';
import { deniedTexts } from '../records/nodes/node.ts';
import { queryRecords } from '../records/routing/prepared-query.ts';

/** Returns other errors as they are. */
export function withAdvice(error: unknown, key: string): unknown {
  return isApiError(error, 'permissionDenied') ? new Error(deniedKeyText(key), { cause: error }) : error;
}

export function deniedKeyText(key: string): string {
  if (key.startsWith(queryRecords.prefix)) {
    const bridge = key.slice(queryRecords.prefix.length, key.lastIndexOf('~'));
    return `this sync may not write ${key}; to allow it: rollcall auth setup --agent ${bridge} --queries`;
  }
  const parsed = parseKey(key);
  const node = parsed.kind === 'node' ? parsed.name : parsed.kind === 'instance' ? nodeOfSlot(parsed.id) : undefined;
  const services = parsed.kind === 'instance' ? ` --services ${parsed.service}` : '';
  return `the user of this agent may not write ${key}; to allow it: rollcall auth setup --agent ${node}${services}`;
}

/** For the record of the node, so that these services count as down. */
export function deniedProblems(keys: readonly string[]): readonly string[] {
  const services = keys
    .map((key) => parseKey(key))
    .flatMap((parsed) => (parsed.kind === 'instance' ? parsed.service : []));
  return deniedTexts([...new Set(services)].sort());
}
