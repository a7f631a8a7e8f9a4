// The Lease calls of a core node. Grants and revocations go through the log. Keepalives do not: the
// leader extends its own deadline and answers once a majority has confirmed that it leads.

import type { Random } from '../../common/runtime/random.ts';
import type { Call, Inbound, MaybePromise, Outbound } from '../../common/wire/api/call.ts';
import { discoveryLeaseName } from '../../common/wire/api/discovery-lease.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import {
  type LeaseGrantRequest,
  type LeaseGrantResponse,
  type LeaseKeepAliveRequest,
  type LeaseKeepAliveResponse,
  LeaseLeasesResponse,
  type LeaseRevokeRequest,
  type LeaseRevokeResponse,
  type LeaseTimeToLiveRequest,
  LeaseTimeToLiveResponse,
} from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { wantsLagReport } from '../../common/wire/api/lag-report.ts';
import { leaseCost } from '../apply/request-cost.ts';
import type { Quota } from '../cluster/quota.ts';
import { emptyCommand } from '../commands/empty-command.ts';
import { type Lessor, leaseTtlSecondsMax } from '../lease/lessor.ts';
import { keyBytes } from '../mvcc/key-range.ts';
import type { MvccStore } from '../mvcc/mvcc-store.ts';
import type { Replica } from '../replica/replica.ts';
import type { BackgroundTick } from './background-tick.ts';
import type { Callers } from './callers.ts';
import type { Clients } from './client-limits.ts';
import type { Headers } from './headers.ts';
import type { ReadTurns } from './read-turns.ts';

export interface LeaseParts {
  readonly callers: Callers;
  readonly lessor: Lessor;
  readonly store: Pick<MvccStore, 'whenWhole'>;
  readonly replica: Replica;
  readonly headers: Headers;
  readonly quota: Quota;
  readonly random: Random;
  /** A shorter TTL is raised to this (etcd: 1.5 election timeouts, rounded up). */
  readonly ttlSecondsMin: number;
  readonly turns: ReadTurns;
  readonly clients: Clients;
  readonly tick: BackgroundTick;
}

/** Approximate size of a lease or of a key's name in a response. */
const listedBytes = 100;

type LeaseCalls = 'leaseGrant' | 'leaseRevoke' | 'leaseKeepAlive' | 'leaseTimeToLive' | 'leaseLeases';

export class LeaseService implements Pick<Service, LeaseCalls> {
  readonly #parts: LeaseParts;

  constructor(parts: LeaseParts) {
    this.#parts = parts;
  }

  async leaseGrant(request: LeaseGrantRequest, call: Call): Promise<LeaseGrantResponse> {
    const { callers, clients, lessor, headers, quota, ttlSecondsMin } = this.#parts;
    if (request.ttl > leaseTtlSecondsMax) throw apiError('leaseTtlTooLarge');
    const id = request.id === 0n ? this.#freshId() : request.id;
    const ttl = Math.max(request.ttl, ttlSecondsMin);
    const command = { ...emptyCommand, leaseGrant: { id, ttl } };
    const grant = (): Promise<object> =>
      callers.propose(command, call, (permissions, requester) => permissions.someone(requester));
    const client = clients.holderOf(call);
    if (!clients.take(client, 'leases')) throw apiError('tooManyRequests');
    const release = (): void => clients.release(client, 'leases');
    try {
      const claim = call.metadata.has(discoveryLeaseName) ? { leaseOf: clients.nameOf(call) } : undefined;
      const response = headers.complete((await quota.admit(leaseCost, grant, claim)) as LeaseGrantResponse);
      lessor.onEnd(id, release);
      return response;
    } catch (error) {
      release();
      throw error;
    }
  }

  async leaseRevoke(request: LeaseRevokeRequest, call: Call): Promise<LeaseRevokeResponse> {
    const command = { ...emptyCommand, leaseRevoke: { id: request.id, expiryTerm: 0 } };
    return this.#parts.headers.complete((await this.#parts.callers.propose(command, call)) as LeaseRevokeResponse);
  }

  leaseKeepAlive(call: Call, out: Outbound<LeaseKeepAliveResponse>): Inbound<LeaseKeepAliveRequest> {
    let open = true;
    /**
     * Responses are sent in the order of the requests: each waits for the previous one if that is
     * still pending.
     */
    let last: Promise<void> | undefined;
    const { lessor, tick } = this.#parts;
    const tickOf = tick.forKeepAlives();
    call.onCancel(() => {
      open = false;
    });
    const failed = (error: Error): void => {
      if (!open) return;
      open = false;
      out.fail(error);
    };
    const later = (work: () => Promise<void>): void => {
      const settled = (last ?? Promise.resolve()).then(work).catch(failed);
      last = settled;
      void settled.then(() => {
        if (last === settled) last = undefined;
      });
    };
    return {
      message: ({ id }) => {
        if (!open) return;
        // All renewals start immediately, so that they share rounds. Only the responses wait for
        // one another.
        const ticked = tickOf(lessor.lookup(id)?.ttlSeconds ?? 0);
        const renewing = ticked?.then(() => this.#renew(id, call)) ?? this.#renew(id, call);
        // A failure is reported when its turn comes; until then it must not count as unhandled.
        renewing.catch(() => undefined);
        later(async () => {
          const ttl = await renewing;
          if (open) out.send(this.#renewed(id, ttl, call));
        });
      },
      end: () =>
        later(async () => {
          if (open) out.end();
          open = false;
        }),
      cancel: () => {
        open = false;
      },
    };
  }

  /** Renewing a lease keeps its keys alive, which takes the permission to write them. */
  #renew(id: bigint, call: Call): Promise<number | null> {
    const { callers, replica } = this.#parts;
    const admission = callers.admit(call, (permissions, requester) => permissions.changeLease(requester, id));
    return admission instanceof Promise ? admission.then(() => replica.renewLease(id)) : replica.renewLease(id);
  }

  /**
   * A lease that no longer exists is not an error: the response has TTL 0 (etcd v3rpc/lease.go).
   */
  #renewed(id: bigint, ttl: number | null, call: Call): LeaseKeepAliveResponse {
    const { headers, replica } = this.#parts;
    const header = replica.lag.isLagging && wantsLagReport(call) ? headers.withoutRevision() : headers.now();
    return { header, id, ttl: ttl ?? 0 };
  }

  async leaseTimeToLive(request: LeaseTimeToLiveRequest, call: Call): Promise<LeaseTimeToLiveResponse> {
    const { lessor, headers, replica, store, turns, callers } = this.#parts;
    // Only the leader knows the deadline; every member knows the keys attached to the lease.
    const ttl = await replica.remainingTtl(request.id);
    await callers.admit(call, (permissions, requester) => {
      if (request.keys) permissions.readLease(requester, request.id);
      else permissions.someone(requester);
    });
    const lease = lessor.lookup(request.id);
    if (lease === undefined || ttl === null) {
      return LeaseTimeToLiveResponse.create({ header: headers.now(), id: request.id, ttl: -1 });
    }
    const list = (): MaybePromise<LeaseTimeToLiveResponse> =>
      store.whenWhole?.then(list) ?? {
        header: headers.now(),
        id: lease.id,
        ttl,
        grantedTtl: lease.ttlSeconds,
        keys: request.keys ? [...lease.keys].sort().map(keyBytes) : [],
      };
    return turns.list(call, request.keys ? lease.keys.size * listedBytes : 0, list);
  }

  async leaseLeases(call: Call): Promise<LeaseLeasesResponse> {
    const { lessor, headers, replica, turns, callers } = this.#parts;
    await replica.linearize();
    // As in etcd, a lease whose keys the user may not read refuses the whole list.
    await callers.admit(call, (permissions, requester) => {
      permissions.someone(requester);
      for (const id of lessor.ids()) permissions.readLease(requester, id);
    });
    return turns.list(call, lessor.size * listedBytes, () => {
      const leases = lessor.byExpiry().map(({ id }) => ({ id }));
      return LeaseLeasesResponse.create({ header: headers.now(), leases });
    });
  }

  /** Ids are positive, like etcd's: clients print them as hexadecimal int64. */
  #freshId(): bigint {
    const { lessor, random } = this.#parts;
    for (;;) {
      const id = BigInt.asUintN(63, random.bits64());
      if (id !== 0n && lessor.lookup(id) === undefined) return id;
    }
  }
}
