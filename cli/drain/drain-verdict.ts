// Turns what a drain has found at the end of its wait into its message and its exit code.

import { firstNames, printableLine } from '../../common/printable-text.ts';
import { shellWord } from '../../common/shell-word.ts';
import type { BridgeProgress } from '../../registry/presence/bridge-progress.ts';
import { isSyncNode } from '../../registry/records/names/node-name.ts';
import { serversService } from '../../registry/records/sync/consul-bridge.ts';
import { ExitError, exitCodes, failure } from '../exit-error.ts';
import type { Session } from '../session.ts';
import { type OpenKind, openText, type Progress } from './drain-wait.ts';

const rest = 'the drain stays in force, and the same command waits again';
const busyAdvice =
  'the client of a busy connection keeps sending or waits for an answer, and only the protocols http and grpc let a proxy ' +
  'move its requests; make the client reconnect, or use --requests-only if it may lose the connection';
const linesMax = 20;

/** Throws if somebody is known to use `what`, or has not confirmed in time. */
export function refuseUnfinished({ out }: Session, progress: Progress, what: string, kinds: readonly OpenKind[]): void {
  const { listings, missing, silent } = progress;
  if (missing.length > 0) {
    const gone = missing.find(isSyncNode);
    const advice =
      gone === undefined
        ? ''
        : `; "rollcall doctor" says what keeps the bridge; if Consul is gone for good: rollcall node forget ${gone}`;
    const names = [...missing, ...silent].join(', ');
    throw failure(
      `not confirmed by ${names}: clients may still get ${what}; ${rest}; restart what does not answer${advice}`,
    );
  }
  const requests = openText(progress, ...kinds);
  if (requests !== '') {
    const isDoubtful = kinds.at(-1) === 'waiting' && openText(progress, 'waiting') !== '';
    throw failure(`still in progress: ${requests}; ${rest}${isDoubtful ? `; ${busyAdvice}` : ''}`);
  }
  if (listings.length === 0) return;
  for (const line of listingLines(listings)) out.complain(line);
  const advice = 'the drain stays in force here; take it out there, and run the same command again';
  throw failure(`Consul's clients still get ${what}; ${advice}`);
}

/** Undefined if everybody who may use `what` could be asked. */
export function unverifiedError({ silent, unasked }: Progress, what: string): ExitError | undefined {
  if (silent.length + unasked.length === 0) return undefined;
  const [is, has, it] = silent.length === 1 ? ['is', 'has', 'it'] : ['are', 'have', 'them'];
  const advice = `bring ${it} back, or run "rollcall node forget NODE" for a host that is gone for good`;
  const ofHosts = `${firstNames(silent, linesMax)} ${is} silent, and ${has} used the service (${advice})`;
  const causes = [...(silent.length > 0 ? [ofHosts] : []), ...unasked];
  const text = `cannot verify that no client gets ${what}: ${causes.join('; ')}; all others have confirmed it, and ${rest}`;
  return new ExitError(exitCodes.unverified, printableLine(text));
}

/** What a drain says about the other registries that still return an instance, and what to do. */
function listingLines(listings: BridgeProgress['listings']): readonly string[] {
  const lines = listings.map(({ by, id, node, service }) => {
    const advice = {
      agent: `run on that host: consul maint -enable${id === serversService ? '' : ` -service ${shellWord(id)}`}`,
      catalog: "make one of its checks critical in Consul's catalog, or deregister it there",
      bridge: 'a bridge has exported it; run that bridge with --export, or remove its exports',
    }[by];
    return printableLine(`Consul returns ${service}/${id} on its node ${node}; ${advice}`);
  });
  return lines.length > linesMax ? [...lines.slice(0, linesMax), `and ${lines.length - linesMax} more`] : lines;
}
