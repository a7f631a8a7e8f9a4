// `acl import`: takes over the ACLs of a Consul. This file has the order of the steps
// and the messages; import-records.ts decides what is written, and import-plan.ts in which order.

import { ConsulClient } from '../../common/consul/consul-client.ts';
import { consulAccess, consulOptions } from '../../common/consul/consul-options.ts';
import { fromConsul } from '../consul/mode.ts';
import { counted } from '../consul/name-list.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import { ownDatacenter } from '../sites/routing-read.ts';
import { defineVerb } from '../verb.ts';
import { changeAcls, checkUsage, listTitle, printOutcome, shownLists } from './cluster-acls.ts';
import { readConsulAcls } from './consul-acls.ts';
import { settingsWarnings } from './consul-settings.ts';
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
    const consul = new ConsulClient(consulAccess(values), session.clock);
    try {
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
    } finally {
      consul.close();
    }
  },
});
