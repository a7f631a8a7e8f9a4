// Whether clients may still get a drained instance, or the instances of a drained node, in words.

import type { DrainState } from '../../messages.ts';
import { line } from './shown-text.ts';

const namesShown = 3;

/** `hasExpired`: the TTL of the answers before has passed since all have confirmed the drain. */
export function drainText(state: DrainState, hasExpired: boolean, it = 'it'): string {
  const { confirmed, hasOtherDatacenters, missing, ttlSeconds } = state;
  if (missing.length > 0) {
    const names = missing.slice(0, namesShown).map(line);
    if (missing.length > namesShown) names.push(`${missing.length - namesShown} more`);
    return `Clients may still get ${it}: waiting for ${names.join(', ')}.`;
  }
  if (hasOtherDatacenters)
    return `This datacenter has dropped ${it}, but others may still use ${it}. The command waits for those too.`;
  if (confirmed === 0) return `No DNS responder or proxy is running that could return ${it}.`;
  const readers =
    confirmed === 1 ? 'The only DNS responder or proxy has' : `All ${confirmed} DNS responders and proxies have`;
  const dropped = `${readers} dropped ${it}.`;
  return hasExpired
    ? `${dropped} No client gets ${it} any more, so you can stop ${it}.`
    : `${dropped} Clients may use older answers for ${Math.ceil(ttlSeconds)} s.`;
}
