// `cluster-health`: the verb of etcdctl v2, which guides still use, with its output. Sends a
// linearizable read to each member, trying its client URLs in turn.

import { printableLine } from '../../common/printable-text.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { sleep } from '../../common/runtime/wait.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import { type Member, MemberListRequest, RangeRequest } from '../../common/wire/api/generated/messages.ts';
import { orExit } from '../exit-error.ts';
import { hexId } from '../format/go-number.ts';
import type { Session } from '../session.ts';
import { defineVerb, flag } from '../verb.ts';

/** Exit codes of etcdctl v2: ExitServerError and ExitClusterNotHealthy. */
const serverErrorCode = 4;
const notHealthyCode = 5;
const repeatMs = 10_000;

export const clusterHealth = defineVerb({
  name: 'cluster-health',
  usage: '[flags]',
  summary: 'shows the health of each member, in the format of etcdctl v2',
  options: { forever: flag('check again every 10 seconds until interrupted') },
  async run({ values, session }) {
    const call = session.client.memberList(MemberListRequest.create({ linearizable: false }), session.call());
    const list = orExit(call, serverErrorCode);
    list.catch(() => session.out.write('cluster may be unhealthy: failed to list members\n'));
    const { members } = await list;
    for (;;) {
      const healthy = await checkAll(session, members);
      if (!values.forever) return healthy ? 0 : notHealthyCode;
      session.out.write('\nnext check after 10 second...\n\n');
      await sleep(session.clock, repeatMs);
    }
  },
});

async function checkAll(session: Session, members: readonly Member[]): Promise<boolean> {
  let healthy = 0;
  for (const member of members) if (await isHealthy(session, member)) healthy++;
  const state = healthy === members.length ? 'healthy' : healthy === 0 ? 'unavailable' : 'degraded';
  session.out.write(`cluster is ${state}\n`);
  return healthy === members.length;
}

async function isHealthy(session: Session, { id, clientUrls }: Member): Promise<boolean> {
  const say = (text: string): void => session.out.write(`${printableLine(text)}\n`);
  const member = `member ${hexId(id)}`;
  if (clientUrls.length === 0) {
    say(`${member} is unreachable: no available published client urls`);
    return false;
  }
  for (const url of clientUrls) {
    const problem = await readProblem(session, url);
    if (problem === '') {
      say(`${member} is healthy: got healthy result from ${url}`);
      return true;
    }
    // Messages with etcd's prefix come from the member itself; everything else is a connection
    // problem.
    if (problem.startsWith('etcdserver: ')) {
      say(`${member} is unhealthy: got unhealthy result from ${url}`);
      return false;
    }
    say(`failed to check the health of ${member} on ${url}: ${problem}`);
  }
  say(`${member} is unreachable: [${clientUrls.join(' ')}] are all unreachable`);
  return false;
}

/** Empty if the read has been through a quorum, which "permission denied" proves too. */
async function readProblem(session: Session, url: string): Promise<string> {
  try {
    const request = RangeRequest.create({ key: Buffer.from('health'), countOnly: true });
    await session.client.forEndpoint(url).range(request, session.call());
    return '';
  } catch (error) {
    return isApiError(error, 'permissionDenied') ? '' : messageOf(error);
  }
}
