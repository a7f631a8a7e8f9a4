// Decides whether the link of another datacenter gets a certificate here (link.ts is the side that asks). Pure.

import { type HostRecord, hostRecords } from '../../registry/records/access/join-records.ts';
import { JoinRefused, type ReaderRequest } from '../trust/join-routes.ts';
import {
  belongsToOther,
  claimOf,
  clearingOf,
  type HostCase,
  type HostStep,
  isValid,
  type Received,
  termsOf,
} from './host-case.ts';
import { judgeToken } from './judge-token.ts';
import { linkSuffix } from './link.ts';

/** The link of another datacenter is a host that only reads. `delegate` is the digest of the key in its request. */
export function admitReader(
  { nowMs, records, signer }: Pick<HostCase, 'records' | 'signer' | 'nowMs'>,
  request: Received<ReaderRequest>,
  delegate: string,
): HostStep {
  const { key, node, secret, uses = signer } = request;
  const link = records.hosts.get(node);
  if (link?.key === key && link.delegate !== undefined) {
    const former = link.delegate === delegate ? link.formerDelegate : link.delegate;
    const formerDelegate = request.keepsFormer ? former : undefined;
    if (link.delegate === delegate && link.formerDelegate === formerDelegate && link.signer === uses)
      return { sign: link };
    return { writes: { [hostRecords.key(node)]: { ...link, delegate, formerDelegate, signer: uses } } };
  }
  if (secret === undefined) throw new JoinRefused('the token of this link was revoked; it needs a new one', 'removed');
  const token = judgeToken(records, secret, { ...request, kind: 'host' }, nowMs);
  if (!isValid(token)) throw token;
  if (token.record.isReader !== true)
    throw new JoinRefused('a link needs a token of "rollcall join-token create --reader"');
  // Its name follows from its key, so it can take that of no host.
  if (link !== undefined || !node.endsWith(linkSuffix(key))) throw belongsToOther(node, node);
  const clearing = clearingOf(records, node);
  if (clearing !== undefined) return clearing;
  const host: HostRecord = { key, signer, ...termsOf(token), joinedMs: nowMs, delegate };
  return {
    writes: { ...claimOf(node, host), ...token.spending },
    line: ['a datacenter has been linked', { node, tokenId: token.id }],
  };
}
