// `node list`: the nodes of the registry, and the agents that have failed or have just left.

import { failedTtlSeconds } from '../../registry/model/failed-records.ts';
import { timeText } from '../format/wall-time.ts';
import { readNodes } from '../reads/node-read.ts';
import { readRegistry } from '../reads/registry-read.ts';
import { usageError } from '../service-arguments.ts';
import { printService } from '../service-output.ts';
import { defineVerb, noOptions } from '../verb.ts';
import { readJournalIfPossible } from './journal-read.ts';

export const nodeList = defineVerb({
  name: 'node list',
  usage: '[flags]',
  summary: 'lists the nodes with their instances, and the agents that have failed or have left in the last day',
  options: noOptions,
  async run({ args, session }) {
    if (args.length > 0) throw usageError('node list takes no arguments');
    const instances = (await readRegistry(session)).instances.map(({ instance }) => instance);
    const entries = await readJournalIfPossible(session, session.clock.wallMs() - failedTtlSeconds * 1_000);
    const rows = await readNodes(session, { instances, entries });
    printService(session, {
      header: ['NODE', 'ADDRESS', 'STATUS', 'SINCE', session.words('PASSING'), 'TOTAL', 'PROBLEM', 'RELEASE'],
      rows: rows.map(({ node, address, status, end, since, passing, total, cause, release }) => [
        node,
        address || '-',
        status === 'gone' ? session.words(status, end === 'deregistered' ? 'leftNode' : 'failedNode') : status,
        timeText(since),
        String(passing),
        String(total),
        cause || '-',
        release ?? '-',
      ]),
      json: rows,
    });
    return 0;
  },
});
