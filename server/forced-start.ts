// Decides whether --force-new-cluster acts at this start: only if the last start did not have it, and
// never while another voter runs. bootstrap/force-new-cluster.ts says what it does then.

import { StartError } from '../common/runtime/role.ts';
import { type BootstrapEnvironment, pause } from './bootstrap/environment.ts';
import { fetchMembers } from './bootstrap/remote-cluster.ts';
import type { MemberRow } from './commands/generated/commands.ts';
import type { Forcing } from './node/durable-state.ts';
import { openPeerPort, type PeerPortOptions } from './peer/peer-port.ts';
import type { Admission } from './peer/transport-options.ts';
import type { ForceMark } from './storage/force-mark.ts';

/** Members that start together with the setting answer each other for this long, so that none becomes a cluster. */
const askingMs = 5_000;
const [answerMs, askEveryMs] = [2_000, 250];
const again = 'to use it again, start once without it';
const notYet: Admission = { kind: 'refused', status: 503, headers: {}, body: 'this member is starting\n' };

type OwnPort = Omit<PeerPortOptions, 'clusterId' | 'members' | 'transport'>;

/** For a start with the setting. Undefined if it has no effect. */
export function forcedStart(mark: ForceMark, port: OwnPort, environment: BootstrapEnvironment): Forcing | undefined {
  const { clock, log } = environment;
  if (mark.isSet) {
    log.warn(`--force-new-cluster has no effect, because the last start had it too; ${again}`);
    return undefined;
  }
  return {
    wallMs: clock.wallMs(),
    async check({ clusterId, memberId }, members) {
      const others = members.filter(({ id }) => id !== memberId);
      if (others.length === 0) return;
      const own = await openPeerPort({
        ...port,
        clusterId,
        members: () => members,
        transport: { admit: () => notYet },
      });
      const answers = await Promise.all(others.map((member) => nameIfRunning(member, clusterId, environment)));
      await own.close();
      const names = answers.filter((name) => name !== undefined);
      if (names.length === 0) return;
      // Otherwise the setting would wait for the next time that those members are away.
      await mark.set(true);
      throw new StartError(
        `--force-new-cluster: stop all other members first; these run: ${names.join(', ')}. ` +
          `No member was removed, and the next start ignores the setting; ${again}`,
      );
    },
  };
}

/** Always takes the whole time, for which the own port must stay open. A learner cannot become a second cluster unasked. */
async function nameIfRunning(
  { id, peerUrls }: MemberRow,
  clusterId: bigint,
  environment: BootstrapEnvironment,
): Promise<string | undefined> {
  const endMs = environment.clock.monotonicMs() + askingMs;
  let name: string | undefined;
  while (environment.clock.monotonicMs() < endMs) {
    const asked = Promise.any(peerUrls.map((url) => fetchMembers(url, environment, answerMs)));
    const cluster = await asked.catch(() => undefined);
    const itself = cluster?.clusterId === clusterId ? cluster.members.find((member) => member.id === id) : undefined;
    if (itself?.isLearner === false) name = itself.name || id.toString(16);
    await pause(environment, askEveryMs);
  }
  return name;
}
