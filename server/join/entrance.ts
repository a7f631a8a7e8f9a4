// The entrance of a core node, without its port: gives each request of the join routes
// (access/trust/join-routes.ts) to its admission, limits how many are in progress, and turns refusals into replies.

import type { KeyObject } from 'node:crypto';
import type { Received } from '../../access/identity/host-case.ts';
import { keyDigest } from '../../access/trust/authority.ts';
import type { Reply } from '../../access/trust/join-exchange.ts';
import {
  type AuthoritiesAnswer,
  JoinDelayed,
  JoinRefused,
  joinPaths,
  type RefusalBody,
  UnknownSecret,
} from '../../access/trust/join-routes.ts';
import { peerNetwork } from '../../common/host/peer-network.ts';
import { FairShare, type Holder } from '../../common/runtime/limits/fair-share.ts';
import type { LimitList } from '../../common/runtime/limits/limit-list.ts';
import { sleep } from '../../common/runtime/wait.ts';
import { ThrottledLog } from '../../common/throttled-log.ts';
import { ApiError } from '../../common/wire/api/status.ts';
import { CoreAdmission, type CoreParts } from './core-admission.ts';
import { answerHost, answerLeaving, answerReader, type HostParts } from './host-admission.ts';
import { grantServices } from './host-role.ts';
import { coreRequest, hostRequest, readerRequest, rightsRequest } from './join-requests.ts';
import type { Logins } from './logins.ts';

/** Further callers come back later, so that a fleet that joins leaves room for other work. */
const requestsMax = 128;
/** Only the caller with a wrong secret waits, and meanwhile it takes nobody's turn. */
const wrongSecretDelayMs = 1_000;
const withoutLeader = 'it has no leader; if that lasts, see docs/runbooks/lost-majority.md';

type Fields = Readonly<Record<string, unknown>>;

export interface EntranceParts extends HostParts, Omit<CoreParts, 'node'> {
  readonly node: HostParts['node'] & CoreParts['node'];
  readonly limitList?: LimitList | undefined;
  readonly logins: Pick<Logins, 'logIn' | 'logOut'>;
  /** Whether this node and its cluster agree about the CA. */
  readonly isSettled: () => boolean;
}

export interface Caller {
  /** The handshake has proved that the caller has the private half. */
  readonly publicKey: KeyObject | undefined;
  /** Its IP address. */
  readonly from: string;
}

export const machinePaths = [
  joinPaths.host,
  joinPaths.rights,
  joinPaths.leave,
  joinPaths.reader,
  joinPaths.core,
  joinPaths.login,
  joinPaths.logout,
] as const;
export type MachinePath = (typeof machinePaths)[number];

export class Entrance {
  readonly #parts: EntranceParts;
  readonly #cores: CoreAdmission;
  readonly #refusals: ThrottledLog;
  /** A key has one request for each route at a time, so no machine takes the turns of the others. */
  readonly #inProgress = new Set<string>();
  /** Anybody can make new keys, so the requests count by address. */
  readonly #requests = new FairShare({ name: 'joins', max: requestsMax, reserve: requestsMax / 4 });

  constructor(parts: EntranceParts) {
    this.#parts = parts;
    parts.limitList?.add(this.#requests);
    this.#cores = new CoreAdmission(parts);
    this.#refusals = new ThrottledLog(parts.log, parts.clock, { burst: 20, perSecond: 0.2 });
  }

  authorities(): AuthoritiesAnswer {
    const { lineage } = this.#parts.identity.state.authority;
    return {
      certificates: lineage.map(({ certificate }) => certificate),
      crosses: lineage.map(({ cross }) => cross ?? null),
      nowMs: this.#parts.clock.wallMs(),
    };
  }

  /** `fields` is undefined if the body is not a JSON object. Rejects only for a programmer's error. */
  async reply(path: MachinePath, fields: Fields | undefined, { from, publicKey }: Caller): Promise<Reply> {
    try {
      if (publicKey === undefined) throw new JoinRefused('this route needs a client certificate');
      if (fields === undefined) throw new JoinRefused('the request must be a JSON object of at most 64 KiB');
      const caller = { key: keyDigest(publicKey), from };
      const body = await this.#inTurn(`${path} ${caller.key}`, [`address ${peerNetwork(from) ?? from}`], () =>
        this.#answer(path, fields, caller, publicKey),
      );
      return { status: 200, body };
    } catch (error) {
      if (error instanceof JoinDelayed)
        return { status: 503, body: { error: error.message, ask: error.ask } satisfies RefusalBody };
      if (error instanceof ApiError) return { status: 503, body: { error: error.message } satisfies RefusalBody };
      if (!(error instanceof JoinRefused)) throw error;
      if (error.kind !== 'new-key') this.#refusals.warn(`refused a machine: ${error.message}`, { peer: from });
      if (error instanceof UnknownSecret) await sleep(this.#parts.clock, wrongSecretDelayMs);
      return { status: 403, body: { error: error.message, kind: error.kind } satisfies RefusalBody };
    }
  }

  async #inTurn(turn: string, holder: Holder, work: () => Promise<object>): Promise<object> {
    if (this.#inProgress.has(turn)) throw new JoinDelayed('it is still working on the last request of this machine');
    const release = this.#requests.take(holder);
    if (release === undefined) throw new JoinDelayed('many machines are joining');
    this.#inProgress.add(turn);
    return work().finally(() => {
      release();
      this.#inProgress.delete(turn);
    });
  }

  async #answer(path: MachinePath, fields: Fields, caller: Received<object>, publicKey: KeyObject): Promise<object> {
    const parts = this.#parts;
    const alone =
      path === joinPaths.core ? await this.#cores.answerAlone({ ...coreRequest(fields), ...caller }) : undefined;
    if (alone !== undefined) return alone;
    if (parts.node.raft.workingLeader === 0n) throw new JoinDelayed(withoutLeader);
    if (!parts.isSettled() || !parts.view.isLive) throw new JoinDelayed('it is starting');
    switch (path) {
      case joinPaths.host:
        if (fields.secret !== undefined) this.#awaitAllMembers();
        return answerHost(parts, { ...hostRequest(fields), ...caller }, publicKey);
      case joinPaths.rights:
        return grantServices(parts, { ...rightsRequest(fields), ...caller });
      case joinPaths.leave:
        return answerLeaving(parts, { ...hostRequest(fields), ...caller });
      case joinPaths.reader:
        return answerReader(parts, { ...readerRequest(fields), ...caller });
      case joinPaths.core:
        return this.#cores.answer({ ...coreRequest(fields), ...caller });
      case joinPaths.login:
        return parts.logins.logIn(fields.secret, publicKey, caller.from);
      case joinPaths.logout:
        return parts.logins.logOut(publicKey);
    }
  }

  /** A member that was set up by hand would not take the certificate of the host for its user. */
  #awaitAllMembers(): void {
    const { node, view } = this.#parts;
    const missing = node.membership.members.find(
      ({ id, isLearner }) => !isLearner && view.records.coreOf(id) === undefined,
    );
    if (missing !== undefined)
      throw new JoinDelayed(`the core node "${missing.name}" must be started with --join first`);
  }
}
