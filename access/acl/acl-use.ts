// What hosts report about ACLs. It is information only: a host that cannot write it decides the same.

import { lastUsesPrefix } from '../../registry/records/key-kinds.ts';

export const lastUseKey = (accessor: string): string => lastUsesPrefix + accessor;

export interface Denial {
  /** Its accessor; empty for a secret that is unknown. */
  readonly token: string;
  /** `needText` of what it lacks. */
  readonly need: string;
  /** The route, or `DNS`. */
  readonly via: string;
  /** False if it was only logged. */
  readonly wasEnforced: boolean;
  readonly count: number;
  /** Wall-clock ms. */
  readonly lastMs: number;
}

/** Empty if the value cannot be read. */
export function parseDenials(value: Buffer): readonly Denial[] {
  try {
    return (JSON.parse(value.toString()) as Record<string, unknown>[]).map((row) => ({
      token: String(row.token),
      need: String(row.need),
      via: String(row.via),
      wasEnforced: row.wasEnforced === true,
      count: Number(row.count) || 0,
      lastMs: Number(row.lastMs) || 0,
    }));
  } catch {
    return [];
  }
}
