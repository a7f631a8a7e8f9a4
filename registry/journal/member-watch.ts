// Looks after the members of the cluster for the journal: reads the list, and tries the client port
// of each. It costs two cheap reads every few seconds, from one process.

import { parseEndpoint } from '../../common/client/endpoints/endpoint-address.ts';
import { MemberFollower } from '../../common/client/endpoints/member-follower.ts';
import { isDenied } from '../../common/client/is-denied.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import type { TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import { type Member, StatusRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import type { Reach } from '../keeper/tcp-reach.ts';
import type { KnownMembers } from '../records/journal/journal-batch.ts';
import type { JournalEntry } from '../records/journal/journal-entry.ts';
import { memberChanges } from './member-changes.ts';

const periodMs = 10_000;
const callTimeoutMs = 5_000;
/** A member counts as silent after this many failed connections in a row. */
const failuresMax = 2;

export interface MemberWatchOptions extends TaskEnvironment {
  readonly service: Service;
  readonly reach: (host: string, port: number) => Promise<Reach>;
  readonly onEntries: (entries: readonly JournalEntry[]) => void;
}

export class MemberWatch {
  readonly #options: MemberWatchOptions;
  readonly #failures = new Map<string, number>();
  /** When the first of these failures was, in wall-clock ms. */
  readonly #silentSince = new Map<string, number>();
  #known: KnownMembers | undefined;
  #follower: MemberFollower | undefined;
  #isClosed = false;

  constructor(options: MemberWatchOptions) {
    this.#options = options;
  }

  get known(): KnownMembers | undefined {
    return this.#known;
  }

  /** `known`: what the last keeper knew. Does nothing if it has started. */
  start(known: KnownMembers | undefined): void {
    if (this.#follower !== undefined || this.#isClosed) return;
    this.#known = known;
    this.#follower = new MemberFollower({
      ...this.#options,
      linearizable: true,
      onList: ({ members }) => this.#look(members).then(() => periodMs),
      // Without a leader or a connection, the next look finds out what happened.
      retry: { minMs: periodMs, maxMs: periodMs },
    });
    this.#follower.start();
  }

  close(): void {
    this.#isClosed = true;
    this.#follower?.close();
  }

  async #look(members: readonly Member[]): Promise<void> {
    const { clock, onEntries } = this.#options;
    const leader = await this.#leader();
    // A member without a name has not started yet.
    const started = members.filter(({ name }) => name !== '');
    const reachable = await Promise.all(started.map(async (member) => [member.name, await this.#isReachable(member)]));
    if (this.#isClosed) return;
    const seen = {
      reachable: Object.fromEntries(reachable) as Record<string, boolean>,
      leader: members.find(({ id }) => id === leader)?.name ?? this.#known?.leader ?? '',
    };
    const entries = memberChanges(this.#known, seen, clock.wallMs(), this.#silentSince);
    this.#known = seen;
    if (entries.length > 0) onEntries(entries);
  }

  /** Undefined if only root may know. */
  async #leader(): Promise<bigint | undefined> {
    try {
      return (await this.#options.service.status(StatusRequest.create(), outgoingCall({ timeoutMs: callTimeoutMs })))
        .leader;
    } catch (error) {
      if (isDenied(error)) return undefined;
      throw error;
    }
  }

  async #isReachable({ name, clientUrls }: Member): Promise<boolean> {
    const [url] = clientUrls;
    const { host, port, path } = url === undefined ? { host: '', port: 0, path: '' } : parseEndpoint(url);
    if (path !== undefined) return true;
    const reach = await this.#options.reach(host, port);
    const known = this.#known?.reachable[name] ?? true;
    if (reach === 'unknown') return known;
    const failures = reach === 'dead' ? (this.#failures.get(name) ?? 0) + 1 : 0;
    this.#failures.set(name, failures);
    if (failures === 1) this.#silentSince.set(name, this.#options.clock.wallMs());
    return failures === 0 || (known && failures < failuresMax);
  }
}
