// Decides whether --force-new-cluster acts at this start: only if the last start did not have it, and
// never while the cluster has its majority. bootstrap/force-new-cluster.ts says what it does then.

import { StartError } from '../common/runtime/role.ts';
import type { BootstrapEnvironment } from './bootstrap/environment.ts';
import { fetchMembers } from './bootstrap/remote-cluster.ts';
import type { MemberRow } from './commands/generated/commands.ts';
import type { Forcing } from './node/durable-state.ts';
import type { ForceMark } from './storage/force-mark.ts';
import type { Identity } from './storage/log-identity.ts';

const answerMs = 2_000;
const again = 'to use it again, start once without it';

/** For a start with the setting. Undefined if it has no effect. */
export function forcedStart(mark: ForceMark, environment: BootstrapEnvironment): Forcing | undefined {
  const { clock, log } = environment;
  if (mark.isSet) {
    log.warn(`--force-new-cluster has no effect, because the last start had it too; ${again}`);
    return undefined;
  }
  return {
    wallMs: clock.wallMs(),
    async check(identity, others) {
      const names = await runningMajority(identity, others, environment);
      if (names.length === 0) return;
      // Otherwise the setting would wait for the next time that those members restart.
      await mark.set(true);
      throw new StartError(
        `--force-new-cluster: the majority is not lost, because these members run: ${names.join(', ')}. ` +
          `No member was removed, and the next start ignores the setting; ${again}`,
      );
    },
  };
}

/** The names of the voters that answer, if they and this member are a majority. */
async function runningMajority(
  { clusterId, memberId }: Identity,
  others: readonly MemberRow[],
  environment: BootstrapEnvironment,
): Promise<string[]> {
  const answers = await Promise.all(
    others.map(async ({ id, peerUrls }) => {
      const asked = Promise.any(peerUrls.map((url) => fetchMembers(url, environment, answerMs)));
      const cluster = await asked.catch(() => undefined);
      return cluster?.clusterId === clusterId ? [{ id, members: cluster.members }] : [];
    }),
  );
  const running = new Map(answers.flat().map(({ id, members }) => [id, members]));
  for (const members of running.values()) {
    const voters = members.filter(({ isLearner }) => !isLearner);
    const present = voters.filter(({ id }) => id === memberId || running.has(id));
    if (present.length > voters.length / 2) return present.flatMap(({ id, name }) => (id === memberId ? [] : name));
  }
  return [];
}
