// What a command says if nobody knows the service that was asked for: the names that are close.
// Most often, a word was mistyped, or the service was registered under another name.

import { nearestNames } from '../../common/config/nearest.ts';
import type { Session } from '../session.ts';
import { readServiceNames } from './registry-read.ts';

const suggestionsMax = 3;

/** `; did you mean web or api?`, or nothing. */
export function suggestion(names: readonly string[]): string {
  return names.length === 0 ? '' : `; did you mean ${names.join(' or ')}?`;
}

/** Names of other services that resemble this one. */
export async function similarServices(session: Session, service: string): Promise<string> {
  const names = await readServiceNames(session);
  return names.includes(service) ? '' : suggestion(nearestNames(service, names, suggestionsMax));
}

/**
 * Like `suggestion`, for the names of services that resemble this one, or for `rollcall explain` if
 * the service exists.
 */
export async function serviceHint(session: Session, service: string): Promise<string> {
  const names = await readServiceNames(session);
  if (names.includes(service)) return `; "rollcall explain ${service}" says why`;
  return suggestion(nearestNames(service, names, suggestionsMax));
}
