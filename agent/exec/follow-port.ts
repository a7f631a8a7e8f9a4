// Follows the port on which the processes of a command listen: waits for the first one, makes sure that it stays the
// only one, and looks for another while the service is unhealthy, because its process may have chosen a new one.

import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { candidatePorts, type PortChoice, type PortPreferences } from './choose-port.ts';
import type { ListeningSocket } from './listening-sockets.ts';

const lookEveryMs = 500;
/** A process opens its ports one after the other, when it starts and when it restarts. */
const settleMs = 2000;
/** For this long after the first choice, the command may still be starting. */
const startMs = 60_000;
/** How long the port of the variable PORT may open after several others. */
const wantedPatienceMs = 10_000;

export interface FollowPortOptions extends PortPreferences {
  readonly clock: Clock;
  readonly sockets: () => readonly ListeningSocket[];
  readonly isHealthy: () => boolean;
  /** Called with the first choice, and whenever it changes. */
  readonly onChoice: (choice: PortChoice) => void;
  /** Nothing says which of these ports clients mean. This is the last call. */
  readonly onSeveralPorts: (ports: readonly number[]) => void;
}

export function followPort(options: FollowPortOptions): Timer {
  const { clock, isHealthy, onChoice, onSeveralPorts, sockets, wanted } = options;
  let chosen = '';
  let startEndMs = Number.POSITIVE_INFINITY;
  /** What the last look has found, and since when. */
  let seen = { text: '', sinceMs: 0 };
  const timer = clock.every(lookEveryMs, () => {
    const nowMs = clock.monotonicMs();
    if (nowMs > startEndMs && isHealthy()) return;
    const found = candidatePorts(sockets(), options);
    const [first] = found;
    const text = found.length > 1 ? 'several' : JSON.stringify(found);
    if (seen.text !== text) seen = { text, sinceMs: nowMs };
    if (first === undefined || text === chosen) return;
    const steadyMs = nowMs - seen.sinceMs;
    if (found.length === 1 && steadyMs >= (first.port === wanted ? lookEveryMs : settleMs)) {
      chosen = text;
      startEndMs = Math.min(startEndMs, nowMs + startMs);
      onChoice(first);
    } else if (found.length > 1 && nowMs <= startEndMs && steadyMs >= (wanted ? wantedPatienceMs : settleMs)) {
      timer.cancel();
      onSeveralPorts(found.map(({ port }) => port));
    }
  });
  return timer;
}
