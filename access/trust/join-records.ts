// What the records of joining allow: whether a token is still valid, and which services a host may register.
// registry/records/access has the records.

import type { Member } from '../../common/wire/api/generated/messages.ts';
import type { HostPermissions, TokenRecord } from '../../registry/records/access/join-records.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import { secretDigest } from './join-token.ts';
import { endpointsOf } from './machine-files.ts';

/** The member id of a core node that has been admitted, and may ask for a place as a learner. */
export const withoutMember = '0';

/** SHA-256 of the secret, in hex. That of a reader is marked, or 0.3.0 would admit hosts with it. */
export function tokenDigest(secret: string, isReader: boolean | undefined): string {
  return `${isReader === true ? 'reader ' : ''}${secretDigest(secret)}`;
}

export function tokenState(token: TokenRecord, nowMs: number): 'valid' | 'revoked' | 'expired' | 'used up' {
  if (token.revokedMs !== undefined) return 'revoked';
  if (token.expiresMs !== undefined && token.expiresMs <= nowMs) return 'expired';
  return (token.usedBy?.length ?? 0) >= (token.usesMax ?? Number.POSITIVE_INFINITY) ? 'used up' : 'valid';
}

/** `host:port` of the voting members that have joined. Loopback counts only if a member has nothing else. */
export function joinedEndpoints(
  members: readonly (Pick<Member, 'id' | 'isLearner'> & { readonly clientUrls: readonly string[] })[],
  hasJoined: (member: bigint) => boolean,
): string[] {
  const voters = members.filter(({ id, isLearner }) => !isLearner && hasJoined(id));
  return voters.flatMap(({ clientUrls }) => {
    const endpoints = endpointsOf(clientUrls);
    const forOthers = endpoints.filter((endpoint) => !/^(127\.|localhost:|\[::1\])/.test(endpoint));
    return forOthers.length > 0 ? forOthers : endpoints;
  });
}

/** Readers take names with the same DNS label for one service, so the label decides. */
export function allowsService({ services }: Pick<HostPermissions, 'services'>, service: string): boolean {
  const label = labelOfService(service);
  return services.some((pattern) => matches(labelPattern(pattern), label));
}

/** `Team.A-*` becomes `team-a-*`. */
function labelPattern(pattern: string): string {
  if (!pattern.includes('*')) return labelOfService(pattern);
  return pattern
    .toLowerCase()
    .replace(/[^a-z0-9_*-]+/g, '-')
    .replace(/^-+|(?<!-)-+$/g, '');
}

/** `billing-*` matches `billing-api`. Each part is taken where it first occurs, so this is linear. */
function matches(pattern: string, name: string): boolean {
  const [first = '', ...parts] = pattern.split('*');
  const last = parts.pop();
  if (last === undefined) return name === first;
  if (!name.startsWith(first)) return false;
  let at = first.length;
  for (const part of parts) {
    at = name.indexOf(part, at);
    if (at < 0) return false;
    at += part.length;
  }
  return name.length - at >= last.length && name.endsWith(last);
}

/**
 * For how many service names a joined host can have the right. Each grant rewrites its whole role on every
 * member. The agent shares the reserve between its applications.
 */
export const serviceNamesLimit = { max: 1_000, reserve: 200 } as const;
