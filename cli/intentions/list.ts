// `intention list`: one row for each service that has an intention.

import { printableLine } from '../../common/printable-text.ts';
import { nodesByAddress, refusalsOf } from '../../network/intentions/refusals.ts';
import { unconfirmedNodes } from '../../network/intentions/review.ts';
import { intentionRecords } from '../../registry/records/intentions/intention.ts';
import { entriesOf } from '../../registry/records/intentions/intention-change.ts';
import { byService } from '../../registry/resolve/split-parts.ts';
import { listed } from '../format/columns.ts';
import { firstLines } from '../format/first-lines.ts';
import { surveyAllLayouts } from '../reads/all-layouts.ts';
import { readGuardRecords } from '../reads/guard-read.ts';
import { readRows } from '../reads/registry-read.ts';
import { readAliases, routingOf, warnOfAlias } from '../reads/routing-read.ts';
import { usageError } from '../service-arguments.ts';
import { printService } from '../service-output.ts';
import { defineVerb, noOptions } from '../verb.ts';
import { unguardedTexts } from './guard-state.ts';
import { withRightsAdvice } from './intention-record.ts';

export const intentionList = defineVerb({
  name: 'intention list',
  usage: '',
  summary: 'lists the services that have an intention',
  details: 'REFUSED counts the callers of the last day that are refused, or would be in the mode enforce.',
  options: noOptions,
  run({ args, session }) {
    if (args.length > 0)
      throw usageError('intention list takes no arguments; "rollcall intention show SERVICE" shows one');
    return withRightsAdvice(async () => {
      const { table, unreadable } = routingOf((await readRows(session, intentionRecords.prefix)).rows);
      for (const name of (await readAliases(session)).keys())
        if (table.intentions.byLabel.has(name)) await warnOfAlias(session, name);
      const records = await readGuardRecords(session);
      const owners = nodesByAddress(records, []);
      // A survey reads the instances of each service that has an intention.
      const services = byService((await surveyAllLayouts(session)).instances.map(({ instance }) => instance));
      const json = [...table.intentions.byLabel].map(([service, intention]) => ({
        service,
        ...intention,
        refusedCount: refusalsOf({ service, intention, records, owners }, session.clock.wallMs()).length,
        unconfirmed: unconfirmedNodes(records, service, intention),
        unguarded: unguardedTexts({ records, service }, services.get(service) ?? []),
      }));
      const rows = json.map((it) => [
        it.service,
        it.mode,
        listed(entriesOf(it)) || 'nobody',
        String(it.refusedCount),
        listed(it.unconfirmed) || '-',
      ]);
      printService(session, { header: ['SERVICE', 'MODE', 'ALLOWED', 'REFUSED', 'UNCONFIRMED'], rows, json });
      for (const { key, problem } of unreadable) session.out.complain(printableLine(`unreadable: ${key}: ${problem}`));
      const warnings = json.flatMap(({ service, unguarded }) => unguarded.map((text) => `${service}: ${text}`));
      for (const warning of firstLines(warnings)) session.out.complain(`Warning: ${warning}`);
      return 0;
    });
  },
});
