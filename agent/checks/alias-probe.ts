// An alias check takes over the status of something else that is registered: another service, or a
// node. It only reads memory, so it runs often.

import type { AliasTarget } from './check-definition.ts';
import { type Probe, type ProbeResult, probeResult } from './probe.ts';

/** Returns the present health of a service or node. */
export type ReadHealth = (target: AliasTarget) => ProbeResult | Promise<ProbeResult>;

export function aliasProbe(target: AliasTarget, readHealth: ReadHealth = unavailable): Probe {
  return async () => readHealth(target);
}

function unavailable(): ProbeResult {
  return probeResult('critical', 'alias checks need an agent');
}
