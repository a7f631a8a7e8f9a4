// `acl import`: takes over the ACLs of a Consul. This file has the order of the steps
// and the messages; import-records.ts decides what is written, and import-plan.ts in which order.

import * as v from 'valibot';
import { type ConsulApi, ConsulError } from '../../common/consul/consul-api.ts';
import { ConsulClient } from '../../common/consul/consul-client.ts';
import { consulAccess, consulOptions } from '../../common/consul/consul-options.ts';
import * as field from '../../common/records/fields.ts';
import { expected } from '../../common/runtime/json-in.ts';
import { fromConsul } from '../consul/mode.ts';
import { counted } from '../consul/name-list.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import { ownDatacenter } from '../reads/routing-read.ts';
import { defineVerb } from '../verb.ts';
import { changeAcls, checkUsage, listTitle, printOutcome, shownLists } from './cluster-acls.ts';
import { readConsulAcls } from './consul-acls.ts';
import { planImport } from './import-plan.ts';
import { selectRecords } from './import-records.ts';

export const aclImport = defineVerb({
  name: 'acl import',
  usage: '--consul-addr URL --consul-token-file FILE [flags]',
  summary: "takes over Consul's policies, roles, tokens and auth methods, so that applications keep their secrets",
  details:
    'The token needs acl = "write". Only digests of the secrets are stored. A second run writes what has changed,\n' +
    'and removes the imported records that Consul no longer has. It names all that it cannot take over, and then\n' +
    'exits with 1. It does not enable the ACLs.',
  options: consulOptions,
  async run({ args, session, values }) {
    checkUsage(session, args);
    using consul = new ConsulClient(consulAccess(values), session.clock);
    const datacenter = await ownDatacenter(session);
    const source = await fromConsul(readConsulAcls(consul));
    const warnings = await fromConsul(settingsWarnings(consul, datacenter));
    const { counts, problems } = await changeAcls(session, (table) => {
      const { problems, wanted } = selectRecords(source, table);
      return { ...planImport(wanted, table, source.tokensIndex), problems };
    });
    const lines = shownLists((list) => Object.values(counts[list]).some((count) => count > 0)).map((list) => {
      const parts = Object.entries(counts[list]).map(([outcome, count]) => `${count} ${outcome}`);
      return `${listTitle(list)}: ${parts.join(', ')}`;
    });
    printOutcome(session, lines.join('\n'), { ...counts, problems, warnings });
    for (const warning of warnings) session.out.complain(`Warning: ${warning}`);
    for (const problem of problems) session.out.complain(`  ${problem}`);
    if (problems.length === 0) return 0;
    const message = `${counted(problems.length, 'record')} could not be taken over; all others were`;
    throw new ExitError(exitCodes.error, message);
  },
});

const agentSelfSchema = v.object({
  Config: field.omittable(v.object({ Datacenter: field.optionalString })),
  DebugConfig: field.omittable(
    v.object({
      ACLDefaultPolicy: field.optionalString,
      /** Newer Consuls have the default policy here. */
      ACLResolverSettings: field.omittable(v.object({ ACLDefaultPolicy: field.optionalString })),
      ACLEnableKeyListPolicy: field.omittable(v.boolean()),
    }),
  ),
});

/**
 * Warns about settings of a Consul with which the same rules give other decisions than here. `datacenter`: that of our
 * hosts, if there are any.
 */
export async function settingsWarnings(consul: ConsulApi, datacenter: string | undefined): Promise<readonly string[]> {
  const answer = await consul.request({ path: 'agent/self' }).catch((error: unknown) => {
    if (!(error instanceof ConsulError) || error.status !== 403) throw error;
  });
  if (answer === undefined) {
    return ["the token may not read the agent's settings; make sure that Consul's default policy is deny, as ours is"];
  }
  const { Config, DebugConfig: settings } = expected(agentSelfSchema, answer.value, 'the settings of an agent');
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
