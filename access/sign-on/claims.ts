// Reads a person's name and groups from the claims of a provider, and says why they give no role. Pure.

import { printableLine } from '../../common/printable-text.ts';
import type { Claims } from '../login/check-claims.ts';

const nameCharsMax = 128;
const shownGroupsMax = 50;

/** A label for the history. It gives no rights. */
export function nameIn(claims: Claims): string {
  const name = [claims.email, claims.preferred_username, claims.sub].find((it) => typeof it === 'string' && it !== '');
  return printableLine(String(name)).slice(0, nameCharsMax);
}

/** `claim` is a name, or a path such as `realm_access.roles`. Undefined if there is no such claim. */
export function groupsIn(claims: Claims, claim: string): string[] | undefined {
  const step = (from: unknown, name: string): unknown =>
    typeof from === 'object' && from !== null && Object.hasOwn(from, name) ? (from as Claims)[name] : undefined;
  const value = step(claims, claim) ?? claim.split('.').reduce(step, claims);
  return value === undefined || value === null ? undefined : [value].flat().map(groupName);
}

/** Another form is shown as JSON, so that a refusal says what has arrived. A rounded number could name another group. */
function groupName(value: unknown): string {
  if (typeof value === 'number' && !Number.isSafeInteger(value)) return '(an inexact number)';
  return typeof value === 'string' ? value : JSON.stringify(value);
}

export function withoutRoleText(claims: Claims, claim: string): string {
  const groups = groupsIn(claims, claim);
  const start = `${nameIn(claims)} has no role`;
  // Microsoft Entra leaves the groups out if there are more than 200.
  if (groups === undefined && (groupsIn(claims, `_claim_names.${claim}`) !== undefined || claims.hasgroups === true))
    return `${start}: the provider has left the groups out, because there are too many; let it send only the groups of this application, or its roles`;
  if (groups === undefined)
    return `${start}: the provider has sent no claim "${claim}", but only these: ${listText(Object.keys(claims).sort())}`;
  const arrived = groups.length === 0 ? 'no groups' : `these groups: ${listText(groups)}`;
  return `${start}: the provider has sent ${arrived}; "rollcall access grant --group GROUP ROLE" gives a group one`;
}

function listText(names: readonly string[]): string {
  const more = names.length > shownGroupsMax ? ` and ${names.length - shownGroupsMax} more` : '';
  const shown = names.slice(0, shownGroupsMax).map((name) => JSON.stringify(name.slice(0, 2 * nameCharsMax)));
  return printableLine(shown.join(', ')) + more;
}
