// The network between the members: every message goes through the real codec, is delayed, and may
// be lost, duplicated or overtaken. Links are cut in one direction at a time, so that all kinds of
// partitions are possible. Messages that the real transport (one connection, TCP) never duplicates,
// such as forwarded commands, are not duplicated here either.

import type { Random } from '../../common/runtime/random.ts';
import { decodeFrame, encodeFrame } from '../../server/peer/message-codec.ts';
import type { PeerMessage } from '../../server/peer/peer-message.ts';
import type { Journal } from './journal.ts';
import type { NetworkOptions } from './options.ts';
import type { Timeline } from './timeline.ts';

const stragglerMsMax = 3_000;
/** The share of lossy connections that are noticed to be broken. */
const noticedRate = 0.3;

export interface Station {
  readonly id: bigint;
  readonly name: string;
  /**
   * Changes with each process: messages sent to an earlier process are not delivered to the next
   * one.
   */
  readonly life: number;
  take(from: bigint, message: PeerMessage): void;
  unreachable(member: bigint): void;
  connected(member: bigint): void;
  disconnected(member: bigint): void;
}

export class SimNetwork {
  options: NetworkOptions;
  private readonly timeline: Timeline;
  private readonly random: Random;
  private readonly journal: Pick<Journal, 'note' | 'count'>;
  private readonly stations = new Map<bigint, Station>();
  /** Directed links that deliver nothing, `from>to`. */
  private readonly cuts = new Set<string>();
  /** Since when each directed link has been working. */
  private readonly wholeSince = new Map<string, number>();

  constructor(options: NetworkOptions, timeline: Timeline, random: Random, journal: Pick<Journal, 'note' | 'count'>) {
    this.options = options;
    this.timeline = timeline;
    this.random = random;
    this.journal = journal;
  }

  join(station: Station): void {
    this.stations.set(station.id, station);
  }

  delayMs(): number {
    const { delayMsMin, delayMsMax, straggleRate } = this.options;
    const usual = delayMsMin + this.random.next() * Math.max(0, delayMsMax - delayMsMin);
    return this.random.next() < straggleRate ? usual + this.random.next() * stragglerMsMax : usual;
  }

  /**
   * Returns false if the message was not sent, which requires a connection that is known to be
   * broken.
   */
  send(from: Station, to: bigint, message: PeerMessage): boolean {
    const station = this.stations.get(to);
    if (station === undefined) return false;
    const isCut = this.cuts.has(`${from.id}>${to}`);
    if (isCut || this.random.next() < this.options.lossRate) {
      this.lost(from, to);
      return !(isCut && this.random.next() < noticedRate);
    }
    const bytes = encodeFrame([message]);
    const isRaft = 'term' in message;
    this.carry(from, station, bytes, isRaft);
    if (isRaft && this.random.next() < this.options.duplicateRate) this.carry(from, station, bytes, isRaft);
    return true;
  }

  private carry(from: Station, to: Station, bytes: Buffer, isRaft: boolean): void {
    const link = `${from.id}>${to.id}`;
    const { life } = to;
    this.timeline.after(this.delayMs(), () => {
      if (this.cuts.has(link) || (!isRaft && to.life !== life)) return this.lost(from, to.id);
      decodeFrame(Buffer.from(bytes), from.id, to.id, (message) => {
        const line = `${from.name} > ${to.name} ${summary(message)}`;
        if (message.kind === 'heartbeat' || message.kind === 'heartbeatAnswer') this.journal.count(line);
        else this.journal.note(line);
        to.take(from.id, message);
      });
    });
  }

  private lost(from: Station, to: bigint): void {
    if (this.random.next() < noticedRate) this.timeline.after(this.delayMs(), () => from.unreachable(to));
    this.broken(from, this.stations.get(to));
  }

  /**
   * The process at a station is serving: it connects with the others, as far as the network allows
   * it.
   */
  began(from: Station): void {
    for (const other of this.stations.values()) {
      if (other === from) continue;
      if (!this.cuts.has(`${from.id}>${other.id}`)) this.timeline.after(this.delayMs(), () => other.connected(from.id));
      if (!this.cuts.has(`${other.id}>${from.id}`)) this.timeline.after(this.delayMs(), () => from.connected(other.id));
    }
  }

  /** The process at a station has ended: most of the others see its connections break. */
  ended(from: Station): void {
    for (const other of this.stations.values()) if (!this.cuts.has(`${from.id}>${other.id}`)) this.broken(from, other);
  }

  private broken(from: Station, to: Station | undefined): void {
    if (to === undefined || to === from || this.random.next() > noticedRate) return;
    this.timeline.after(this.delayMs(), () => to.disconnected(from.id));
  }

  // ---- faults

  cut(from: bigint, to: bigint): void {
    this.cuts.add(`${from}>${to}`);
  }

  mend(from: bigint, to: bigint): void {
    if (this.cuts.delete(`${from}>${to}`)) this.wholeSince.set(`${from}>${to}`, this.timeline.nowMs);
  }

  heal(): void {
    for (const link of this.cuts) this.wholeSince.set(link, this.timeline.nowMs);
    this.cuts.clear();
  }

  isCut(from: bigint, to: bigint): boolean {
    return this.cuts.has(`${from}>${to}`);
  }

  /** Since when two members have been connected, in world time; undefined if they are not. */
  linkedSinceMs(a: bigint, b: bigint): number | undefined {
    if (this.isCut(a, b) || this.isCut(b, a)) return undefined;
    return Math.max(this.wholeSince.get(`${a}>${b}`) ?? 0, this.wholeSince.get(`${b}>${a}`) ?? 0);
  }
}

function summary(message: PeerMessage): string {
  switch (message.kind) {
    case 'append': {
      const { term, previous, entries, commit } = message;
      return `append t${term} after ${previous.index}.${previous.term} +${entries.length} commit ${commit}`;
    }
    case 'appendAccepted':
      return `appendAccepted t${message.term} ${message.index}`;
    case 'appendRejected':
      return `appendRejected t${message.term} ${message.index} hint ${message.hint.index}.${message.hint.term}`;
    case 'preVote':
      return `preVote for t${message.candidateTerm} last ${message.last.index}.${message.last.term}`;
    case 'vote':
      return `vote t${message.term} last ${message.last.index}.${message.last.term}`;
    case 'preVoteAnswer':
    case 'voteAnswer':
      return `${message.kind} t${message.term} ${message.granted ? 'granted' : 'refused'}`;
    case 'commit':
      return `commit t${message.term} ${message.commit.index}.${message.commit.term}`;
    case 'heartbeat':
    case 'heartbeatAnswer':
      return `${message.kind} t${message.term} round ${message.round}`;
    case 'readAnswer':
      return `readAnswer t${message.term} ${message.index}`;
    case 'proposalFailed':
    case 'keepAliveFailed':
      return `${message.kind} ${message.error}`;
    default:
      return 'term' in message ? `${message.kind} t${message.term}` : message.kind;
  }
}
