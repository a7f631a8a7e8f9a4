// Decides whether a list that Consul does not mark as filtered is really whole. Before 1.11, Consul
// never marks one. Only a token that no rule can restrict is certain to see everything there.

import * as v from 'valibot';
import { type ConsulApi, ConsulError, verifyConsul } from '../../common/consul/consul-api.ts';
import * as field from '../../common/records/fields.ts';
import { expected } from '../../common/runtime/json-in.ts';

const globalManagement = '00000000-0000-0000-0000-000000000001';

const ownTokenSchema = v.object({
  Policies: field.omittable(v.array(v.object({ ID: v.string() }))),
  Roles: field.omittable(v.array(v.unknown())),
  /** Of a token from before 1.4. */
  Rules: field.optionalString,
});
type OwnToken = field.Value<typeof ownTokenSchema>;

/** Why an unmarked list may lack something, or undefined. Rejects like `verifyConsul`. */
export async function doubtAboutLists(consul: ConsulApi): Promise<string | undefined> {
  if (!(await verifyConsul(consul)).hasAcls) return undefined;
  if (isUnrestricted(expected(ownTokenSchema, (await consul.request({ path: 'acl/token/self' })).value, 'a token')))
    return undefined;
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
    return expected(
      v.object({ Config: field.omittable(v.object({ Version: field.optionalString })) }),
      value,
      'the settings of an agent',
    ).Config?.Version;
  } catch (error) {
    if (error instanceof ConsulError && error.status === 403) return undefined;
    throw error;
  }
}
