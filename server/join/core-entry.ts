// How a core node gets its first state: from a CA of its own, or from the cluster that it joins. It opens no
// port and no store; enter-cluster.ts decides which of the two applies.

import type { CoreState } from '../../access/identity/core-machine.ts';
import { trustedPem } from '../../access/trust/authority.ts';
import { askUntilDecided } from '../../access/trust/join-client.ts';
import type { JoinEnvironment } from '../../access/trust/join-exchange.ts';
import { type CoreAnswer, type CoreRequest, coreAnswerSchema, joinPaths } from '../../access/trust/join-routes.ts';
import type { JoinToken } from '../../access/trust/join-token.ts';
import type { MachineFiles } from '../../access/trust/machine-files.ts';
import { StartError } from '../../common/runtime/role.ts';
import type { CoreNode } from '../node/core-node.ts';
import type { FirstMembers } from '../node/durable-state.ts';
import type { GivenAuthority } from './first-secrets.ts';

export type EntryState = Omit<CoreState, 'kind' | 'name' | 'address'>;

export interface Applicant extends JoinEnvironment {
  readonly files: MachineFiles<CoreState>;
  readonly saved: CoreState | undefined;
  readonly name: string;
  /** `host:port` of its own client ports. */
  readonly ownEndpoints: readonly string[];
  /** Given by a node that needs a place. */
  readonly peerUrls: readonly string[] | undefined;
  /** In hex: the place that it has lost before it had started. */
  readonly lostId?: string | undefined;
}

export function foundingEntry(
  own: GivenAuthority,
  { hasData, lifeMs }: { hasData: boolean; lifeMs: number | undefined },
): EntryState {
  const authority = { ...own.authority, certificateLifeMs: lifeMs ?? own.authority.certificateLifeMs };
  return { ...own, authority, others: [], isFounder: !hasData, allowsPasswords: !hasData };
}

/** Without a token, the node's own key is its credential. Rejects with a StartError. */
export async function joiningEntry(applicant: Applicant, token: JoinToken | undefined): Promise<EntryState> {
  const { files, log, lostId, name, ownEndpoints, peerUrls, saved } = applicant;
  const body: CoreRequest = { name, secret: token?.secret, peerUrls, memberId: lostId };
  const isOther = (endpoint: string): boolean => !ownEndpoints.includes(endpoint);
  const endpoints = [...(token?.endpoints ?? []), ...(saved?.others ?? [])].filter(isOther);
  if (endpoints.length === 0) {
    throw new StartError('--join: the token names only this address; create a new one on a core node that runs');
  }
  const trust = saved === undefined ? token! : trustedPem(saved.authority);
  const question = { endpoints, trust, key: await files.key(), path: joinPaths.core, answer: coreAnswerSchema, body };
  const { endpoints: all, ...answer } = await askUntilDecided(question, applicant);
  log.info(
    peerUrls === undefined
      ? 'this member now has the CA of its cluster'
      : 'joined as a learner, which votes when it has caught up',
  );
  return { ...answer, others: all.filter(isOther), isFounder: false };
}

/** Whether a node that was told of its removal had not started yet. It has acknowledged nothing, so it may ask again. */
export function hadNotStarted(
  { identity, membership }: Pick<CoreNode, 'identity' | 'membership'>,
  state: CoreState,
): boolean {
  const { memberId } = identity;
  return state.place !== undefined && !membership.isRemoved(memberId) && !membership.get(memberId)?.name;
}

export function firstMembersOf({ clusterId, memberId, members }: NonNullable<CoreAnswer['place']>): FirstMembers {
  const id = (hex: string): bigint => BigInt(`0x${hex}`);
  return {
    identity: { clusterId: id(clusterId), memberId: id(memberId) },
    members: members.map((member) => ({ ...member, id: id(member.id) })),
    founding: false,
  };
}
