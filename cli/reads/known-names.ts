// What a command says if nobody knows the service that was asked for: the names that are close.
// Most often, a word was mistyped, or the service was registered under another name.

import { nearestNames } from '../../common/config/nearest.ts';
import { aliasRecords, unaliased } from '../../registry/records/routing/service-alias.ts';
import { ifAllowed } from '../exit-error.ts';
import type { Session } from '../session.ts';
import { readRows, readServiceNames } from './registry-read.ts';
import { routingOf } from './routing-read.ts';

const suggestionsMax = 3;

/** `; did you mean web or api?`, or nothing. */
export function suggestion(names: readonly string[]): string {
  return names.length === 0 ? '' : `; did you mean ${names.join(' or ')}?`;
}

/** Names of other services that resemble this one. */
export async function similarServices(session: Session, service: string): Promise<string> {
  const names = await readServiceNames(session);
  return names.includes(service) ? '' : otherName(session, service, names);
}

/**
 * Like `suggestion`, for the names of services that resemble this one, or for `rollcall explain` if
 * the service exists.
 */
export async function serviceHint(session: Session, service: string): Promise<string> {
  const names = await readServiceNames(session);
  if (names.includes(service)) return `; "rollcall explain ${service}" says why`;
  return otherName(session, service, names);
}

async function otherName(session: Session, service: string, names: readonly string[]): Promise<string> {
  const stored = await ifAllowed(readRows(session, aliasRecords.prefix));
  if (stored === undefined)
    return `${suggestion(nearestNames(service, names, suggestionsMax))}; this user cannot see whether it is an alias`;
  const target = unaliased(routingOf(stored.rows).table.aliases, service);
  return target === service
    ? suggestion(nearestNames(service, names, suggestionsMax))
    : `; it is an alias of ${target}`;
}
