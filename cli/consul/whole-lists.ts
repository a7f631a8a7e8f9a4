// Decides whether a list that Consul does not mark as filtered is really whole. Before 1.11, Consul
// never marks one. Only a token that no rule can restrict is certain to see everything there.

import { type ConsulApi, ConsulError, verifyConsul } from '../../common/consul/consul-api.ts';

const globalManagement = '00000000-0000-0000-0000-000000000001';

interface OwnToken {
  readonly Policies?: readonly { readonly ID: string }[] | null;
  readonly Roles?: readonly unknown[] | null;
  /** Of a token from before 1.4. */
  readonly Rules?: string;
}

/** Why an unmarked list may lack something, or undefined. Rejects like `verifyConsul`. */
export async function doubtAboutLists(consul: ConsulApi): Promise<string | undefined> {
  if (!(await verifyConsul(consul)).hasAcls) return undefined;
  if (isUnrestricted((await consul.request({ path: 'acl/token/self' })).value as OwnToken)) return undefined;
  const management = 'use a token whose only policy is global-management';
  const version = await versionOf(consul);
  if (version === undefined) {
    return `the token may not read Consul's version; ${management}, or from Consul 1.11 on, add agent_prefix "" { policy = "read" }`;
  }
  const [major = 0, minor = 0] = version.split('.').map(Number);
  if (major > 1 || (major === 1 && minor >= 11)) return undefined;
  return `Consul ${major}.${minor} does not say when it hides something from a token; ${management}`;
}

/** A `deny` in a second policy, or in a role, also restricts global-management. */
function isUnrestricted({ Policies, Roles, Rules }: OwnToken): boolean {
  return Policies?.length === 1 && Policies[0]!.ID === globalManagement && !Roles?.length && !Rules;
}

/** That of the agent that answers. Consul's servers are upgraded before its clients. */
async function versionOf(consul: ConsulApi): Promise<string | undefined> {
  try {
    const { value } = await consul.request({ path: 'agent/self' });
    return (value as { readonly Config?: { readonly Version?: string } }).Config?.Version;
  } catch (error) {
    if (error instanceof ConsulError && error.status === 403) return undefined;
    throw error;
  }
}
