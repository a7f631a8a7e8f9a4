// A learner that had not started may lose its place to the next one. The node then stops, asks for
// another place, and starts again, all within its process.

import { JoinRefused } from '../../access/trust/join-routes.ts';
import { RoleOver, type RunningRole } from '../../common/runtime/role.ts';

export interface RunningMember extends RunningRole {
  /** After its removal: its id in hex, if it had not started yet. */
  lostId(): string | undefined;
}

export async function rejoining(start: (lostId: string | undefined) => Promise<RunningMember>): Promise<RunningRole> {
  const first = await start(undefined);
  let current: RunningMember = first;
  let isStopped = false;
  let onReady = (): void => {};
  const reached = new Promise<void>((resolve) => {
    onReady = resolve;
  });
  const run = async (): Promise<Error> => {
    for (let member = first; ; current = member) {
      void member.readiness?.reached.then(onReady);
      const reason = await member.failed;
      const lostId = reason instanceof RoleOver && !isStopped ? member.lostId() : undefined;
      if (lostId === undefined) return reason;
      await member.stop();
      try {
        member = await start(lostId);
      } catch (error) {
        // An operator has removed it.
        return (error as Error).cause instanceof JoinRefused ? reason : (error as Error);
      }
      if (isStopped) await member.stop();
    }
  };
  return {
    ...first,
    readiness: { reached, waitsFor: first.readiness!.waitsFor },
    failed: run().catch((error: Error) => error),
    stop(signal) {
      isStopped = true;
      return current.stop(signal);
    },
  };
}
