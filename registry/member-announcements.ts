// etcd's API has no watch for members, so one process reads the list for all: the keeper copies it
// into a key under its lease, and the others watch that key. Without the key, for example with a
// keeper before version 0.3, each client reads the list itself (common/client/endpoints/cluster-tracker.ts).

import { type MemberNews, memberListText } from '../common/client/endpoints/member-news.ts';
import { outgoingCall } from '../common/client/outgoing-call.ts';
import type { FollowedKeys } from '../common/client/watch/follow-keys.ts';
import { WatchStream } from '../common/client/watch/watch-stream.ts';
import type { Timer } from '../common/runtime/clock.ts';
import { Task, type TaskEnvironment } from '../common/runtime/tasks/task.ts';
import * as m from '../common/wire/api/generated/messages.ts';
import type { Service } from '../common/wire/api/generated/service.ts';
import { keeperRecord, memberListRecord } from './records/keeper/keeper-keys.ts';

const periodMs = 1_000;
const retry = { minMs: periodMs, maxMs: 10_000 } as const;
/** A role that an operator made for one service may not include the key. */
const deniedPauseMs = 60_000;
const timeoutMs = 3_000;
/** A change of keeper or of member takes less, and must not make a whole fleet read the list. */
const graceMs = 2_000;
/** Clients read the list once a minute in any case, so a stalled watch does little harm. */
const silenceMs = 600_000;

export interface MemberAnnouncementsOptions extends TaskEnvironment {
  readonly service: Service;
  readonly prefix: string;
  readonly news: MemberNews;
  readonly isKeeper: () => boolean;
}

export class MemberAnnouncements {
  readonly #options: MemberAnnouncementsOptions;
  readonly #announced: FollowedKeys<string>;
  readonly #task: Task;
  #grace: Timer | undefined;

  /** Starts at once. */
  constructor(options: MemberAnnouncementsOptions) {
    const { clock, random, service } = options;
    this.#options = options;
    const run = (): Promise<number> => this.#announce().then(() => periodMs);
    this.#task = new Task(options, { name: 'announce the member list', retry, run });
    this.#task.want(periodMs);
    this.#announced = memberListRecord.under(options.prefix).follow({
      ...options,
      deniedPauseMs,
      stream: new WatchStream(service, { clock, random, silenceMs }),
      onChange: () => this.#tell(),
      onConnection: () => this.#tell(),
    });
  }

  close(): void {
    this.#announced.close();
    void this.#task.stop();
    this.#grace?.cancel();
  }

  #tell(): void {
    const { clock, news } = this.#options;
    const stored = this.#announced.values.get('');
    if (this.#announced.state !== 'live' || stored === undefined) {
      this.#grace ??= clock.after(graceMs, () => news.set(undefined));
      return;
    }
    this.#grace?.cancel();
    this.#grace = undefined;
    news.set(stored);
  }

  async #announce(): Promise<void> {
    const { isKeeper, prefix, service } = this.#options;
    if (this.#announced.state !== 'live' || !isKeeper()) return;
    const call = () => outgoingCall({ timeoutMs });
    const { members } = await service.memberList(m.MemberListRequest.create({ linearizable: true }), call());
    const text = memberListText(members);
    if (text === this.#announced.values.get('')) return;
    const keeper = await keeperRecord.under(prefix).get({ service, call });
    if (keeper === undefined || !isKeeper()) return;
    await memberListRecord.under(prefix).put({ service, call }, '', text, keeper.lease);
  }
}
