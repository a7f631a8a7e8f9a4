// `defrag`: each endpoint frees unused space, one after the other.

import { messageOf } from '../../common/runtime/error-text.ts';
import { DefragmentRequest } from '../../common/wire/api/generated/messages.ts';
import { clusterFlag, endpointsOf } from '../etcd/cluster-endpoints.ts';
import { exitCodes } from '../exit-error.ts';
import { durationText } from '../format/go-number.ts';
import { defineVerb } from '../verb.ts';

export const defrag = defineVerb({
  name: 'defrag',
  usage: '[flags]',
  summary: 'frees unused disk space on endpoints',
  options: {
    cluster: clusterFlag,
    'data-dir': {
      kind: 'string',
      default: '',
      section: 'Flags',
      hidden: true,
      status: 'refused',
      because: 'a data directory needs no defragmentation while its server is stopped; omit the flag',
      help: 'data directory of a stopped server',
    },
  },
  async run({ values, session }) {
    let failed = false;
    for (const endpoint of await endpointsOf(session, values.cluster)) {
      const startMs = session.clock.monotonicMs();
      const took = (): string => durationText(session.clock.monotonicMs() - startMs);
      try {
        await session.client.forEndpoint(endpoint).defragment(DefragmentRequest.create(), session.call());
        session.out.write(`Finished defragmenting etcd member[${endpoint}]. took ${took()}\n`);
      } catch (error) {
        failed = true;
        const reason = messageOf(error);
        session.out.complain(`Failed to defragment etcd member[${endpoint}]. took ${took()}. (${reason})`);
      }
    }
    return failed ? exitCodes.error : 0;
  },
});
