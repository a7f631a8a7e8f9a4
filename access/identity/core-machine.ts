// What a core node knows about its cluster without asking it, and how news change that. From it, the node
// signs its own certificates, and gives its peers the keys that they lack, so neither needs a leader. Pure.

import * as v from 'valibot';
import * as field from '../../common/records/fields.ts';
import { type Authority, authoritySchema } from '../../registry/records/access/join-records.ts';
import { digestOf, provedBy, signerIndex, unlimited } from '../trust/authority.ts';
import { type CoreAnswer, coreAnswerSchema } from '../trust/join-routes.ts';

export const coreStateSchema = field.extensible({
  kind: v.literal('core'),
  name: v.string(),
  address: field.string,
  authority: authoritySchema,
  /** One of them belongs to an accepted CA of `authority`. */
  keys: field.dictionary(v.string()),
  /** The members that may have these keys. It is never older than they are, so no removed member gets a later one. */
  roster: coreAnswerSchema.entries.roster,
  /** `host:port` of the other core nodes. */
  others: field.list(v.string()),
  /** It has founded an empty cluster, so it may enable authentication without asking. */
  isFounder: field.flag,
  /** It has founded that cluster to accept passwords without certificates. 0.3.0 never has. */
  allowsPasswords: field.omittable(v.boolean()),
  /** The token that it has made, as a founder, for the host of its machine. `isRecorded`: the cluster has had it. */
  ownHost: field.omittable(
    field.extensible({ secret: field.string, createdMs: field.number, isRecorded: field.optionalFlag }),
  ),
  /** Where it was added. A first start that was cut short continues there. */
  place: coreAnswerSchema.entries.place,
});
export type CoreState = field.Value<typeof coreStateSchema>;

export type CoreNews = Partial<Pick<CoreState, 'authority' | 'keys' | 'roster' | 'others'>>;

/** A list of CAs that is older, or for which the node has no key, is left aside with what came with it. */
export function learned(state: CoreState, { authority = state.authority, keys = {}, ...rest }: CoreNews): CoreState {
  const all = { ...state.keys, ...keys };
  if (authority.serial < state.authority.serial || signerIndex(authority, all) < 0) return state;
  const isSame = isSameAuthority(authority, state.authority);
  // Until the serial changes, a key that the leader has made may still be published.
  const accepted = authority.lineage.slice(0, authority.trusted).map(digestOf);
  const kept = isSame ? all : Object.fromEntries(Object.entries(all).filter(([digest]) => accepted.includes(digest)));
  return { ...state, ...rest, keys: kept, authority: unlimited(isSame ? state.authority : authority, kept) };
}

/** What another core node has said. With the same serial, the roster of this node is as good. */
export function heard(state: CoreState, { authority, keys, roster }: CoreAnswer): CoreState {
  return learned(state, { authority, keys, ...(authority.serial > state.authority.serial && { roster }) });
}

/** Each core node signs a CA with limits again by itself, so the texts may differ. */
export function isSameAuthority(one: Authority, other: Authority): boolean {
  const terms = ({ certificateLifeMs, cluster, lineage, serial, trusted }: Authority): string =>
    [serial, cluster, trusted, certificateLifeMs, digestOf(lineage[0]!)].join();
  return terms(one) === terms(other);
}

/** A node without a leader asks too: the others may refuse it because the CA was replaced while it was off. */
export function mustAskPeers(
  { authority, keys }: CoreState,
  stored: Authority | undefined,
  hasLeader: boolean,
): boolean {
  const newest = stored !== undefined && stored.serial > authority.serial ? stored : authority;
  return !hasLeader || signerIndex(newest, keys) !== 0;
}

/**
 * What a node that was given its CA by --init makes the authority of data that has another one: its own, if that
 * has followed the stored one or may replace it. Undefined if the two do not belong together.
 */
export function reconciled(
  stored: Authority,
  { authority: own, keys }: Pick<CoreState, 'authority' | 'keys'>,
  mayReplace: boolean,
): Authority | undefined {
  if (signerIndex(stored, keys) >= 0) return stored;
  const known = stored.lineage.slice(0, stored.trusted).map(digestOf);
  const isSuccessor = provedBy(known, own.lineage).some((certificate) => keys[digestOf({ certificate })] !== undefined);
  return isSuccessor || mayReplace ? { ...stored, lineage: own.lineage, trusted: own.trusted } : undefined;
}
