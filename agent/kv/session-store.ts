// Creates, renews and ends sessions. A session is a key under a lease of its own, and so is the
// note of each lock that it holds. When the lease ends, all of them vanish at one revision, and
// agents free the locked keys (ended-locks.ts).

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Random } from '../../common/runtime/random.ts';
import { runBounded } from '../../common/runtime/tasks/run-bounded.ts';
import { newUuid } from '../../common/runtime/uuid.ts';
import { TxnRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { put } from '../../common/wire/api/txn.ts';
import { type ReadOptions, type Rows, readKeys, readTree, repeatableCall } from '../../registry/kv/kv-reads.ts';
import {
  keyBytes,
  nodeSessionsPrefix,
  type SessionSettings,
  sessionKey,
  sessionLocksPrefix,
  sessionRecords,
} from '../../registry/records/kv/kv-records.ts';
import type { EndedLocks } from './ended-locks.ts';
import { grantLease, renewLease, revokeLease } from './lease-calls.ts';
import { isKeptByAgent, leaseTtlMs, readSession, type Session } from './session.ts';
import { SessionLimit } from './session-limit.ts';

const locksFreedAtOnce = 32;

export interface SessionStoreOptions {
  readonly service: Service;
  readonly clock: Clock;
  readonly random: Random;
  readonly node: string;
  readonly bootId?: string | undefined;
  readonly endedLocks: EndedLocks;
  readonly onCreated: () => void;
  /** Gets each session that is created or read, and the revision at which it existed. */
  readonly onSession: (session: Session, revision: number) => void;
}

export interface Sessions {
  readonly sessions: readonly Session[];
  /** At which they were read. */
  readonly revision: number;
}

export class SessionStore {
  readonly #options: SessionStoreOptions;
  readonly #limit: SessionLimit;

  constructor(options: SessionStoreOptions) {
    this.#options = options;
    this.#limit = new SessionLimit(options);
  }

  /** Resolves with the id. Rejects with a TooManySessionsError. */
  async create(settings: SessionSettings): Promise<string> {
    const { bootId, node, random, service } = this.#options;
    const ofNode = nodeSessionsPrefix(settings.node);
    await this.#limit.admit(settings);
    const id = newUuid(random);
    const lease = await grantLease(service, leaseTtlMs(settings));
    const isOfBoot = bootId && settings.node === node && isKeptByAgent(settings);
    const value = sessionRecords.format(isOfBoot ? { ...settings, bootId } : settings);
    const success = [put(keyBytes(sessionKey(id)), value, lease), put(keyBytes(ofNode + id), value, lease)];
    let createIndex: number;
    try {
      // Nobody knows the id yet, and a late repeat fails once the lease has ended.
      const { header } = await service.txn(TxnRequest.create({ success }), outgoingCall(repeatableCall));
      createIndex = header?.revision ?? 0;
    } catch (error) {
      // If that fails as well, the lease expires by itself.
      await revokeLease(service, lease).catch(() => {});
      throw error;
    }
    this.#options.onCreated();
    this.#options.onSession({ ...settings, id, lease, createIndex }, createIndex);
    return id;
  }

  async get(id: string, reading?: ReadOptions): Promise<Sessions> {
    return this.#found(await readKeys(this.#options.service, [sessionKey(bytesOf(id))], reading));
  }

  async all(reading?: ReadOptions): Promise<Sessions> {
    return this.#found(await readTree(this.#options.service, sessionRecords.prefix, reading));
  }

  async ofNode(node: string, reading?: ReadOptions): Promise<Sessions> {
    return this.#found(await readTree(this.#options.service, nodeSessionsPrefix(node), reading));
  }

  /** Those of these ids whose sessions exist. */
  async existing(ids: readonly string[]): Promise<ReadonlySet<string>> {
    const { rows } = await readKeys(this.#options.service, ids.map(sessionKey));
    return new Set(rows.map(({ key }) => sessionRecords.nameOf(key)));
  }

  /** Resolves with whether the session still exists. */
  renew({ lease }: Session): Promise<boolean> {
    return renewLease(this.#options.service, lease);
  }

  /** Resolves when the session has ended and its keys are free. With `freesFirst`, this agent decides their delay. */
  async end({ id, lease }: Session, { freesFirst = false } = {}): Promise<void> {
    const { endedLocks, service } = this.#options;
    const prefix = sessionLocksPrefix(id);
    const { rows } = await readTree(service, prefix, { keysOnly: true });
    const keys = rows.map(({ key }) => key.slice(prefix.length));
    const freeAll = (): Promise<unknown> =>
      runBounded(
        keys.map((key) => async () => void (await endedLocks.free(key, id, { isEnding: freesFirst }))),
        locksFreedAtOnce,
      );
    // Once the lease is gone, any other agent may begin the whole delay.
    if (freesFirst) await freeAll();
    await revokeLease(service, lease);
    if (!freesFirst) await freeAll();
  }

  #found({ rows, revision }: Rows): Sessions {
    const sessions = rows.map(readSession);
    for (const session of sessions) this.#options.onSession(session, revision);
    return { sessions, revision };
  }
}

function bytesOf(id: string): string {
  return Buffer.from(id).toString('latin1');
}
