// `node forget`: takes a host that is gone for good out of the lists of failed hosts.

import { nearestNames } from '../../common/config/nearest.ts';
import { forgetNode } from '../../registry/forget-node.ts';
import { goneForMs } from '../../registry/journal/explanation.ts';
import { ExitError, exitCodes, orExit } from '../exit-error.ts';
import { defineVerb, noOptions } from '../verb.ts';
import { usageError } from './arguments.ts';
import { readJournalIfPossible } from './journal-read.ts';
import { suggestion } from './known-names.ts';
import { readNodes } from './node-read.ts';
import { readRegistry } from './registry-read.ts';

export const nodeForget = defineVerb({
  name: 'node forget',
  usage: 'NODE',
  summary: 'removes a failed host, with its instances, from the lists of members, nodes and health',
  details: 'If its agent returns, the host registers again. A drain of the node stays until it is taken back.',
  options: noOptions,
  async run({ args, session }) {
    const [node, ...more] = args;
    if (!node || more.length > 0) throw usageError('node forget needs one argument, the name of the node');
    const entries = await readJournalIfPossible(session, session.clock.wallMs() - goneForMs);
    const nodes = await readNodes(session, { instances: [], entries });
    const status = nodes.find((listed) => listed.node === node)?.status;
    if (status === 'up') throw new ExitError(exitCodes.error, `node "${node}" is registered; stop its agent first`);
    if (status !== 'gone') {
      const gone = nodes.filter((listed) => listed.status === 'gone').map((listed) => listed.node);
      throw new ExitError(exitCodes.error, `no node "${node}" has failed${suggestion(nearestNames(node, gone, 3))}`);
    }
    await orExit(forgetNode(session.client, node, () => session.call()));
    session.out.write(`forgot ${node}\n`);
    const { instances } = await readRegistry(session);
    const held = instances.flatMap(({ instance }) => (instance.node === node && instance.hold ? instance.service : []));
    for (const service of new Set(held)) {
      session.out.complain(
        `Warning: ${service} still responds there, and is held; "rollcall service release ${service}" ends that`,
      );
    }
    return 0;
  },
});
