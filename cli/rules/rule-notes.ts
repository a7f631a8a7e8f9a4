// The effects of new settings that an operator may not expect. Pure.

import type { Instance } from '../../registry/records/instances/instance.ts';
import { protocolOf } from '../../registry/records/instances/named-ports.ts';
import {
  balanceHeader,
  type TrafficSettings,
  trafficSettings,
} from '../../registry/records/routing/traffic-settings.ts';

interface Circumstances {
  /** The rule that applies to the service. */
  readonly protocol: TrafficSettings['protocol'];
  readonly instances: readonly Instance[];
}

export function ruleNotes(given: TrafficSettings, circumstances: Circumstances): string[] {
  const notes: string[] = [];
  if (given.unmatchedTimeoutMs)
    notes.push('--unmatched-timeout also cuts the idle connections to an instance at a drain');
  const flags = httpFlags(given);
  if (flags.length > 0 && !speaksHttp(circumstances)) {
    const cause = 'not every instance has the protocol http or grpc';
    notes.push(`${cause}, so virtual names ignore ${flags.join(' and ')}; if they speak HTTP, set --protocol http`);
  }
  return notes;
}

/** Whether the plain virtual name is balanced by request. */
export function speaksHttp({ instances, protocol }: Circumstances): boolean {
  return instances.map((it) => protocolOf(it, protocol)).every((it) => it === 'http' || it === 'grpc');
}

/** The flags that turn on something that needs requests. */
function httpFlags({ balance, hedgeAfterMs, responseTimeoutMs, tagHeader = 'off' }: TrafficSettings): string[] {
  return [
    responseTimeoutMs && trafficSettings.responseTimeoutMs,
    hedgeAfterMs && trafficSettings.hedgeAfterMs,
    balanceHeader(balance) && trafficSettings.balance,
    tagHeader !== 'off' && trafficSettings.tagHeader,
  ].flatMap((setting) => (setting ? `--${setting.name}` : []));
}
