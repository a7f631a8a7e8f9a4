// What a joined host knows, when it asks its cluster, what it asks, and what an answer or a refusal makes
// of that. Pure; ../join/host-identity.ts makes the requests, the keys and the files.

import { X509Certificate } from 'node:crypto';
import * as v from 'valibot';
import * as field from '../../common/records/fields.ts';
import { type Validity, validityOf } from '../../common/tls/validity.ts';
import { type HostAnswer, type HostRequest, hostAnswerSchema, type RefusalKind } from '../trust/join-routes.ts';
import { type JoinToken, tokenIdOf } from '../trust/join-token.ts';

export const hostStateSchema = field.extensible({
  ...v.omit(hostAnswerSchema, ['renewAfterMs']).entries,
  kind: v.literal('host'),
  cluster: field.string,
  node: field.string,
  tokenId: field.string,
  /** By this machine's clock. */
  issuedMs: field.number,
  dueMs: field.number,
  /** The `DataHome.id` in which it last ran under this name. */
  home: field.string,
  /** A hardware address of the machine that has got this name. */
  mac: field.optionalString,
  /** It has started on other hardware, or met a twin. Its past under this name may then be that of its original. */
  mayBeCopy: field.optionalFlag,
  /** PEM. 0.3.0 has the key only in `key.pem`. */
  key: field.optionalString,
  /** A new key that the cluster may have recorded already. A copy with another name must not use it. */
  next: field.omittable(field.extensible({ node: field.string, key: field.string })),
  /** The cluster has said so. It then comes back only with another token or name. */
  isRemoved: field.optionalFlag,
  /** `host:port` of its way to the cluster, if that is not `endpoints`: a load balancer, or a tunnel. */
  detour: field.omittable(v.array(v.string())),
});
export type HostState = field.Value<typeof hostStateSchema>;

/** What the settings say, and where the process runs. */
export interface HostSelf {
  readonly node: string;
  readonly token: JoinToken | undefined;
  readonly home: string;
  readonly macs: readonly string[];
}

/** What the running host sees of its cluster. */
export interface Sight {
  readonly nowMs: number;
  /** The newest CA, and whether it has changed since the last request began. */
  readonly authority: { readonly serial: number; readonly signer: string; readonly isNews: boolean } | undefined;
  /** The cluster refuses its certificate or its user, or the host refuses the certificate of the cluster. */
  readonly isShutOut: boolean;
}

/** `key`: `next` is `HostState.next`, which must be saved first. `token`: whether the request shows it. */
export interface HostAsk {
  readonly key: 'own' | 'next';
  readonly token: boolean;
}

/** What a process saves when it starts. */
export function atStart(state: HostState, { home, macs, node }: HostSelf): HostState {
  if (state.node !== node) return state;
  const { mac = macs[0] } = state;
  const isMoved = macs.length > 0 && !macs.includes(mac!);
  return { ...state, home, mac, mayBeCopy: state.home === home ? state.mayBeCopy : isMoved || undefined };
}

export function isDue(state: HostState, { node }: HostSelf, { authority, isShutOut, nowMs }: Sight): boolean {
  if (state.node !== node || state.reported !== state.signer || isShutOut) return true;
  // Either clock may have been wrong when the certificate was signed.
  const { startMs, endMs } = validityOfOwn(state);
  if (nowMs < Math.max(state.issuedMs, startMs) || nowMs >= Math.min(state.dueMs, endMs - (endMs - startMs) / 5))
    return true;
  if (authority === undefined || (authority.serial === state.serial && authority.signer === state.signer)) return false;
  // A lower serial is that of a member that lags, or of a cluster that was restored.
  return authority.serial >= state.serial || authority.isNews;
}

/** Parsing a certificate is slow, and a host asks every second. */
const validities = new WeakMap<HostState, Validity>();

function validityOfOwn(state: HostState): Validity {
  if (!validities.has(state)) validities.set(state, validityOf(new X509Certificate(state.certificate)));
  return validities.get(state)!;
}

/** Whether the settings have a token that this host has not joined with. */
export function hasNewToken(state: HostState | undefined, { token }: Pick<HostSelf, 'token'>): boolean {
  return token !== undefined && tokenIdOf(token.secret) !== state?.tokenId;
}

/** The answer to a join with the next key may have been lost, so that key is tried first. */
export function firstAsk(state: HostState | undefined, { node, token }: HostSelf): HostAsk {
  return state?.next?.node === node ? { key: 'next', token: false } : { key: 'own', token: token !== undefined };
}

/** `next` is what it asks now; undefined if the attempt has failed. */
export function afterRefusal(
  state: HostState | undefined,
  { node, token }: HostSelf,
  { ask, kind }: { readonly ask: HostAsk; readonly kind: RefusalKind | undefined },
): { readonly state: HostState | undefined; readonly next?: HostAsk } {
  if (ask.key === 'next') {
    // It had joined with that key without learning of it, and was removed.
    if (kind === 'new-key') return { state: state && { ...state, next: undefined } };
    const rest = kind === 'removed' ? state && { ...state, next: undefined } : state;
    return ask.token ? { state } : { state: rest, next: { key: 'own', token: token !== undefined } };
  }
  if (kind === 'new-key') return { state, next: { key: 'next', token: true } };
  if (kind === 'copy' && state && !state.mayBeCopy) return { state: { ...state, mayBeCopy: true }, next: ask };
  if (kind === 'removed' && state?.node === node) return { state: { ...state, isRemoved: true } };
  // A token that admits nobody takes nothing from a host that is known.
  return state !== undefined && ask.token && kind === undefined
    ? { state, next: { key: 'own', token: false } }
    : { state };
}

/** Whether the cluster has answered this request without judging the token of the settings. */
export function isTokenUnheard(state: HostState, self: HostSelf, request: HostRequest): boolean {
  const isShown = (request.secret ?? request.usedSecret) !== undefined;
  return hasNewToken(state, self) && (!isShown || (state.tokenTurn ?? request.tokenTurn) !== request.tokenTurn);
}

/** After any other refusal it asks again, because a restore or a free name may let it in. */
export function isOutForGood({ isRemoved }: HostState, kind: RefusalKind | undefined): boolean {
  return kind === 'removed' || (kind === 'unknown' && isRemoved === true);
}

export function requestOf(state: HostState | undefined, self: HostSelf, ask: HostAsk): HostRequest {
  const { home, node, token } = self;
  const secret = ask.token ? token?.secret : undefined;
  if (state === undefined || ask.key === 'next') return { node, secret, canChangeKey: true, tokenTurn: 0 };
  const isRenamed = state.node !== node;
  // A sync shows its token each time, as each of its starts does.
  const shown = hasNewToken(state, self) || token?.sync !== undefined ? { secret } : { usedSecret: secret };
  return {
    node,
    ...(state.isRemoved && !isRenamed && 'usedSecret' in shown ? { wasRemoved: true } : shown),
    home,
    mayBeCopy: state.mayBeCopy,
    uses: state.signer,
    clusterId: state.clusterId,
    tokenTurn: state.tokenTurn ?? 0,
    endsTurn: state.dueMs === 0 && !hasNewToken(state, self),
    ...(isRenamed && { formerNode: state.node, isFormerOver: state.home === home && !state.mayBeCopy }),
  };
}

export interface Answered {
  readonly request: HostRequest;
  readonly answer: HostAnswer;
  /** The PEM of the key that has asked. */
  readonly key: string;
  readonly nowMs: number;
}

export function afterAnswer(
  state: HostState | undefined,
  self: HostSelf,
  { answer, key, nowMs, request }: Answered,
): HostState {
  const { renewAfterMs, ...rest } = answer;
  const isRenewal = request.uses !== undefined && state?.node === self.node;
  return {
    ...rest,
    kind: 'host',
    cluster: (state ?? self.token!).cluster,
    node: self.node,
    issuedMs: nowMs,
    dueMs: nowMs + renewAfterMs,
    home: self.home,
    ...(isRenewal ? { mac: state.mac, mayBeCopy: state.mayBeCopy } : { mac: self.macs[0] }),
    key,
    reported: answer.reported ?? answer.signer,
    detour: state?.detour,
  };
}

/** The way for commands and for the next start: the chosen endpoints, until one of the members' own has worked. */
export function detourOf(
  state: HostState,
  chosen: readonly string[],
  working: readonly string[],
): readonly string[] | undefined {
  if (working.some((endpoint) => state.endpoints.includes(endpoint))) return undefined;
  const isOnDetour = chosen.some((endpoint) => working.includes(endpoint));
  return isOnDetour ? chosen : state.detour;
}
