// A look at the traffic of a service that is known to work before a command changes anything. The
// proxies must already count by then, because they soon avoid an instance that fails.

import { isDenied } from '../../common/client/is-denied.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { polled, sleep, waitUntil } from '../../common/runtime/wait.ts';
import { RangeRequest } from '../../common/wire/api/generated/messages.ts';
import { callersPrefix, looksPrefix, trafficPrefix } from '../../registry/model/key-kinds.ts';
import { proxyingHosts } from '../../registry/usage/cluster-usage.ts';
import { TrafficLook } from '../../registry/usage/traffic-look.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import { pagesOf } from '../reads/registry-read.ts';
import { readUsage } from '../service/usage-read.ts';
import type { Session } from '../session.ts';

/** For the look to reach the proxies. */
const arrivalMs = 300;
const pollMs = 20;

export async function withConfirmedLook(
  session: Session,
  label: string,
  use: (look: TrafficLook) => Promise<void>,
): Promise<void> {
  const { client, clock, global, random } = session;
  const reports = RangeRequest.create({ ...prefixRange(trafficPrefix()), countOnly: true });
  const [usage] = await Promise.all([readUsage(session), pagesOf(session)(reports)]).catch((error: Error) => {
    const rights = `read ${callersPrefix()}* and ${trafficPrefix()}*, and to write ${looksPrefix()}*`;
    throw isDenied(error.cause) ? cannotWatch(`${error.message}; this user needs to ${rights}`) : error;
  });
  const hosts = proxyingHosts(usage).get(label)?.size ?? 0;
  const look = new TrafficLook({ service: client, clock, random, label, hosts });
  try {
    const isMet = (): boolean => look.hasAsked || look.problem?.isDenied === true;
    await waitUntil(clock, { isMet, changes: polled(clock, pollMs), timeoutMs: global.commandTimeout });
    if (!look.hasAsked) throw cannotWatch(look.problem?.text ?? 'the cluster does not answer');
    await sleep(clock, arrivalMs);
    await use(look);
  } finally {
    await look.close();
  }
}

function cannotWatch(cause: string): ExitError {
  return new ExitError(exitCodes.error, `--watch cannot see the traffic, so nothing has changed: ${cause}`);
}
