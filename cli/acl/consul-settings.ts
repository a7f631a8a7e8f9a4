// Warns about settings of a Consul with which the same rules give other decisions than here.

import { type ConsulApi, ConsulError } from '../../common/consul/consul-api.ts';

interface AgentSelf {
  readonly Config?: { readonly Datacenter?: string };
  readonly DebugConfig?: {
    readonly ACLDefaultPolicy?: string;
    /** Newer Consuls have the default policy here. */
    readonly ACLResolverSettings?: { readonly ACLDefaultPolicy?: string };
    readonly ACLEnableKeyListPolicy?: boolean;
  };
}

/** `datacenter`: that of our hosts, if there are any. */
export async function settingsWarnings(consul: ConsulApi, datacenter: string | undefined): Promise<readonly string[]> {
  const answer = await consul.request({ path: 'agent/self' }).catch((error: unknown) => {
    if (!(error instanceof ConsulError) || error.status !== 403) throw error;
  });
  if (answer === undefined) {
    return ["the token may not read the agent's settings; make sure that Consul's default policy is deny, as ours is"];
  }
  const { Config, DebugConfig: settings } = answer.value as AgentSelf;
  const theirs = Config?.Datacenter?.toLowerCase();
  const warnings: string[] = [];
  if ((settings?.ACLResolverSettings ?? settings)?.ACLDefaultPolicy === 'allow') {
    warnings.push(
      `Consul's default policy is allow, and ours is deny; "acl enable --log-only" shows what lacks a rule`,
    );
  }
  if (settings?.ACLEnableKeyListPolicy) {
    warnings.push('Consul has enable_key_list_policy; here, a token may list all keys that it may read');
  }
  if (theirs !== undefined && datacenter !== undefined && theirs !== datacenter.toLowerCase()) {
    warnings.push(
      `Consul is in datacenter ${theirs}, and our hosts in ${datacenter}: rules that are limited to ${theirs}, also those that deny, do not apply here`,
    );
  }
  return warnings;
}
