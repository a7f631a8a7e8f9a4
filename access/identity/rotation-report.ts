// Which machines use the newest CA, by what each has reported itself. Pure.

import type { CoreRecord } from '../../registry/records/access/join-records.ts';
import { digestOf } from '../trust/authority.ts';
import type { KnownRecords } from './known-records.ts';

export interface RotationReport {
  readonly machines: number;
  /** By name. A core node and the host on it have the same one. */
  readonly behind: readonly string[];
  /** The core nodes that still accept a CA which the cluster has retired. */
  readonly lenient: readonly string[];
}

export function rotationReport(records: KnownRecords, members: readonly { readonly id: bigint }[]): RotationReport {
  const { lineage, serial, trusted } = records.authority!;
  const newest = digestOf(lineage[0]!);
  const cores = [...records.cores].filter(([, { memberId }]) => members.some(({ id }) => id.toString(16) === memberId));
  const all = [...cores, ...records.hosts];
  // 0.3.0 does not report its serial.
  const isLenient = (core: CoreRecord): boolean =>
    trusted === 1 && (core.signer !== newest || (core.serial ?? serial) < serial);
  return {
    machines: new Set(all.map(([name]) => name)).size,
    behind: [...new Set(all.flatMap(([name, { signer }]) => (signer === newest ? [] : name)))],
    lenient: cores.flatMap(([name, core]) => (isLenient(core) ? name : [])),
  };
}
