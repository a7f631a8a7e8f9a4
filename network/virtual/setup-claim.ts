// Which table of addresses a set-up belongs to. The first host that uses the set-up claims it, and every
// other one serves no virtual addresses, because an address may mean another service in its table. Pure.

import { objectIn } from '../../common/runtime/json-in.ts';

export interface Claimant {
  /** Random, and kept in the table. It lets a host move its data directory. */
  readonly table?: string | undefined;
  /** Absolute. It lets a host lose its table. */
  readonly dataDir?: string | undefined;
  /** Where its DNS responder listens, which is all that tells hosts without a data directory apart. */
  readonly dns?: string | undefined;
}

export function formatClaim({ dataDir, dns, table }: Claimant): string {
  return `${JSON.stringify(dataDir === undefined ? { dns } : { table, dataDir })}\n`;
}

/** Undefined if the claim is this host's. Otherwise it says whose it is: `the host with --data-dir /srv/a`. */
export function otherOwner(claim: string, host: Claimant): string | undefined {
  const owner: Claimant = objectIn(claim) ?? {};
  const fields = ['table', 'dataDir', 'dns'] as const;
  if (fields.some((field) => owner[field] !== undefined && owner[field] === host[field])) return undefined;
  if (owner.dataDir !== undefined) return `the host with --data-dir ${JSON.stringify(owner.dataDir)}`;
  return owner.dns === undefined ? 'another host' : `the host with --dns-listen ${JSON.stringify(owner.dns)}`;
}
