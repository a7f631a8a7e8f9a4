// `service split list`: the splits of all services. If a service is called `list`, the same words
// show the split of that service.

import { readServiceNames } from '../reads/registry-read.ts';
import { readServiceRouting } from '../reads/routing-read.ts';
import { printService } from '../service-output.ts';
import type { Verb } from '../verb.ts';

export function splitList(serviceSplit: Verb): Verb {
  return {
    ...serviceSplit,
    async run(invocation) {
      const { session } = invocation;
      const { own } = (await readServiceRouting(session)).table.rules;
      const isService = own.has('list') || (await readServiceNames(session)).some((it) => it.toLowerCase() === 'list');
      if (isService) return serviceSplit.run(invocation);
      const splits = [...own].flatMap(([service, { split }]) => (split === undefined ? [] : [{ service, split }]));
      printService(session, {
        header: ['SERVICE', 'SPLIT'],
        rows: splits.map(({ service, split }) => [service, split.map((it) => `${it.tag}=${it.percent}`).join(' ')]),
        json: splits,
      });
      return 0;
    },
  };
}
