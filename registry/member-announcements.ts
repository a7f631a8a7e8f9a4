// etcd's API has no watch for members, so one process reads the list for all: the keeper copies it
// into a key under its lease, and the others watch that key. Without the key, for example with a
// keeper before version 0.3, each client reads the list itself (common/client/member-pace.ts).

import { isDenied } from '../common/client/is-denied.ts';
import { type MemberNews, memberListText } from '../common/client/member-news.ts';
import { createMirror, type Mirror } from '../common/client/mirror.ts';
import { outgoingCall } from '../common/client/outgoing-call.ts';
import { WatchStream } from '../common/client/watch-stream.ts';
import { type Logger, silentLogger } from '../common/log.ts';
import type { Clock, Timer } from '../common/runtime/clock.ts';
import { messageOf } from '../common/runtime/error-text.ts';
import type { Random } from '../common/runtime/random.ts';
import * as m from '../common/wire/api/generated/messages.ts';
import type { Service } from '../common/wire/api/generated/service.ts';
import { keeperKey, registryPrefix } from './model/keeper-keys.ts';

const periodMs = 1_000;
const timeoutMs = 3_000;
/** A change of keeper or of member takes less, and must not make a whole fleet read the list. */
const graceMs = 2_000;
/** Clients read the list once a minute in any case, so a stalled watch does little harm. */
const silenceMs = 600_000;

export interface MemberAnnouncementsOptions {
  readonly service: Service;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly prefix: string;
  readonly news: MemberNews;
  readonly isKeeper: () => boolean;
}

export function membersKey(prefix?: string): string {
  return `${registryPrefix(prefix)}members`;
}

export class MemberAnnouncements {
  readonly #options: MemberAnnouncementsOptions;
  readonly #key: Buffer;
  readonly #mirror: Mirror;
  readonly #period: Timer;
  #stored: string | undefined;
  #isLive = false;
  #grace: Timer | undefined;
  #isAnnouncing = false;

  /** Starts at once. */
  constructor(options: MemberAnnouncementsOptions) {
    const { clock, random, service } = options;
    this.#options = options;
    this.#key = Buffer.from(membersKey(options.prefix));
    this.#period = clock.every(periodMs, () => void this.#announce());
    const store = (kv: m.KeyValue | undefined): void => {
      this.#stored = kv?.value.toString();
      this.#tell();
    };
    this.#mirror = createMirror(service, {
      clock,
      random,
      log: silentLogger,
      prefix: this.#key,
      range: { key: this.#key, rangeEnd: Buffer.alloc(0) },
      stream: new WatchStream(service, { clock, random, silenceMs }),
      onSnapshot: ([kv]) => store(kv),
      onChange: (events) => store(events.at(-1)!.type === m.EventEventType.PUT ? events.at(-1)!.kv : undefined),
      onConnection: (state, error) => {
        this.#isLive = state === 'live';
        this.#tell();
        // A role that an operator made for one service may not include the key.
        if (isDenied(error)) this.#mirror.close();
      },
    });
  }

  close(): void {
    this.#mirror.close();
    this.#period.cancel();
    this.#grace?.cancel();
  }

  #tell(): void {
    const { clock, news } = this.#options;
    if (!this.#isLive || this.#stored === undefined) {
      this.#grace ??= clock.after(graceMs, () => news.set(undefined));
      return;
    }
    this.#grace?.cancel();
    this.#grace = undefined;
    news.set(this.#stored);
  }

  async #announce(): Promise<void> {
    const { isKeeper, log, prefix, service } = this.#options;
    if (this.#isAnnouncing || !this.#isLive || !isKeeper()) return;
    this.#isAnnouncing = true;
    const call = () => outgoingCall({ timeoutMs });
    try {
      const { members } = await service.memberList(m.MemberListRequest.create({ linearizable: true }), call());
      const text = memberListText(members);
      if (text === this.#stored) return;
      const [keeper] = (await service.range(m.RangeRequest.create({ key: Buffer.from(keeperKey(prefix)) }), call()))
        .kvs;
      if (keeper === undefined || !isKeeper()) return;
      await service.put(m.PutRequest.create({ key: this.#key, value: Buffer.from(text), lease: keeper.lease }), call());
    } catch (error) {
      // Other parts of this process warn that the cluster is unavailable.
      log.debug('cannot announce the member list', { error: messageOf(error) });
    } finally {
      this.#isAnnouncing = false;
    }
  }
}
