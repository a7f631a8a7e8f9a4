// The leader's part in replacing the CA: it adds a new one, waits until the machines that run have
// certificates of it, and retires the old one. Machines that have missed all that come back with
// their keys, so the wait only spares them a few refused connections.

import { type Authority, digestOf, newGeneration, withSuccessor } from '../../common/join/authority.ts';
import { randomMark } from '../../common/runtime/random.ts';
import { authorityKey, nodesPrefix, rotationKey } from '../../registry/model/key-kinds.ts';
import { quorumSize } from '../raft/quorum.ts';
import type { UpkeepParts } from './upkeep.ts';

/** Every process reads its new files within this time. */
const reloadMs = 5_000;
const patienceMs = 60_000;
/** Hosts ask at a rate of about a hundred a second. */
const spreadPerHostMs = 10;

export async function rotateAuthority(parts: UpkeepParts, authority: Authority): Promise<void> {
  const { clock, identity, log, random, view } = parts;
  if (view.wantsRotation) {
    const next = newGeneration(randomMark(random), clock.wallMs(), identity.signer);
    // The key is on disk before anybody depends on it.
    await identity.learn({ authority, keys: { [digestOf(next)]: next.key } });
    if (await publish(parts, withSuccessor(authority, identity.signer, next), rotationKey)) log.info('added a new CA');
  } else if (authority.trusted > 1 && (await maySettle(parts, authority))) {
    if (await publish(parts, { ...authority, trusted: 1 })) log.info('retired the old CA');
  }
}

/** Writes a changed authority, unless the stored one has changed meanwhile. */
export function publish({ clock, store, view }: UpkeepParts, changed: Authority, deleted?: string): Promise<boolean> {
  const serial = Math.max(changed.serial, view.authority.record?.serial ?? 0) + 1;
  const record = { ...changed, serial, changedMs: clock.wallMs(), spreadMs: view.hosts.size * spreadPerHostMs };
  return store.swap(authorityKey, view.authority.revision, record, deleted);
}

async function maySettle(
  { clock, isConnected, node, store, view }: UpkeepParts,
  authority: Authority,
): Promise<boolean> {
  const ageMs = Math.abs(clock.wallMs() - authority.changedMs);
  const newest = digestOf(authority.lineage[0]!);
  const { voters } = node.membership;
  const ready = voters.filter((id) => view.coreOf(id)?.signer === newest).length;
  // A member that was set up by hand could not come back by itself.
  const haveJoined = voters.every((id) => view.coreOf(id) !== undefined);
  if (ageMs < reloadMs + authority.spreadMs || ready < quorumSize(voters.length) || !haveJoined) return false;
  if (ageMs > patienceMs + 2 * authority.spreadMs) return true;
  if (voters.some((id) => isConnected(id) && view.coreOf(id)?.signer !== newest)) return false;
  return (await store.namesBelow(nodesPrefix())).every((name) => (view.hosts.get(name)?.signer ?? newest) === newest);
}
