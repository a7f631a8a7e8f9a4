// A host that follows a script instead of running the product. Its start sends each request as soon
// as the answers that the real host had are there, and waits for room with the product's own `Pace`.
// Then it repeats the idle traffic by the clock. If it loses a lease, it starts again.

import type { SecureContext } from 'node:tls';
import { Pace } from '../../../common/client/pace.ts';
import { realClock } from '../../../common/runtime/real-clock.ts';
import { systemRandom } from '../../../common/runtime/system-random.ts';
import { type Event, KeyValue, RangeResponse, type TxnRequest } from '../../../common/wire/api/generated/messages.ts';
import { methods } from '../../../common/wire/api/generated/service.ts';
import { decode, encode } from '../../../common/wire/protobuf/codec.ts';
import { spreadMs as complaintSpreadMs } from '../../../proxy/reports/complaints.ts';
import { jitterMsFor } from '../../../registry/records/keeper/keeper-keys.ts';
import { hostOutliers } from '../../../registry/usage/troubles.ts';
import { readWellKnown } from '../../../registry/usage/well-known.ts';
import { hostAddress, type Identity } from './layout.ts';
import { type ChannelOwner, LightChannel, retryMs } from './light-channel.ts';
import type { LightIdentity } from './light-identity.ts';
import { RenewalStream, WatchesStream, type WatchListener } from './light-streams.ts';
import type { Resumption, Script, Step } from './script.ts';
import { patched, type Revisions, withRevisions, wordsOf } from './substitution.ts';

/** Idle calls come again by themselves. */
const idleAttemptsMax = 3;
/** The pause before a new start is that after so many failures. */
const restartFailures = 6;

export interface LightOptions {
  readonly script: Script;
  /** The size of the fleet. */
  readonly hosts: number;
  /** The members' ports on 127.0.0.1. */
  readonly ports: readonly number[];
  readonly secureContext: SecureContext | undefined;
  readonly onReady: (client: LightClient) => void;
  readonly onLeaseLost: () => void;
  readonly onProblem: (text: string) => void;
  readonly onCommon: (events: readonly Event[]) => void;
}

export class LightClient implements ChannelOwner, WatchListener {
  readonly ports: readonly number[];
  readonly localAddress: string;
  /** All requests of its start are answered, and its watches are created. */
  isReady = false;
  readonly #options: LightOptions;
  readonly #joined: LightIdentity | undefined;
  readonly #words: readonly string[];
  readonly #revisions: Revisions = { newest: 0, written: new Map() };
  readonly #watchStreams = new Map<number, WatchesStream>();
  /** The slots with a write in flight, each with the state that must follow it. */
  readonly #writing = new Map<number, boolean | undefined>();
  #channels: LightChannel[] = [];
  /** By step of the start: the revision of its answer. */
  #answers: (number | undefined)[] = [];
  #nextStep = 0;
  #unanswered = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(identity: Identity, options: LightOptions, joined?: LightIdentity) {
    this.#options = options;
    this.ports = options.ports;
    this.#joined = joined;
    this.localAddress = hostAddress(identity.host);
    this.#words = wordsOf(identity, options.script.leases);
  }

  get secureContext(): SecureContext | undefined {
    return this.#joined?.secureContext ?? this.#options.secureContext;
  }

  get keepsStandby(): boolean {
    return this.#joined !== undefined;
  }

  start(): void {
    this.#channels = this.#options.script.greetings.map((greeting) => new LightChannel(this, greeting));
    this.#answers = [];
    this.#nextStep = 0;
    this.#unanswered = 0;
    this.#advance();
  }

  /** Repeats the idle traffic, beginning this far into it. */
  startIdle(offsetMs: number): void {
    const { idle, idleMs } = this.#options.script;
    if (idle.length === 0) return;
    let begunMs = performance.now() - offsetMs;
    const schedule = (index: number): void => {
      if (index === idle.length) begunMs += idleMs;
      const step = idle[index % idle.length]!;
      const play = (): void => {
        this.#send(step);
        schedule((index % idle.length) + 1);
      };
      this.#timer = setTimeout(play, Math.max(0, Math.round(begunMs + step.atMs - performance.now())));
    };
    schedule(idle.filter(({ atMs }) => atMs < offsetMs).length);
  }

  stopIdle(): void {
    clearTimeout(this.#timer);
  }

  /** As an agent does, it writes one state of an instance at a time, and then only the newest. */
  setHealth(slot: number, isPassing: boolean): void {
    if (this.#writing.has(slot)) {
      this.#writing.set(slot, isPassing);
      return;
    }
    const step = this.#options.script.changes[slot]![isPassing ? 'pass' : 'fail'];
    this.#writing.set(slot, undefined);
    this.#channels[step.channel]!.call(step, () => {
      const next = this.#writing.get(slot);
      this.#writing.delete(slot);
      if (next !== undefined) this.setHealth(slot, next);
    });
  }

  /** Each write comes at a random moment within the time over which real hosts spread theirs. */
  complain(): void {
    const jitterMs = jitterMsFor(this.#options.hosts, undefined);
    const report = async (step: Step): Promise<void> => {
      if (jitterMs === 0 || !(await this.#isWellKnown(step))) this.#send(step);
    };
    for (const step of this.#options.script.errors)
      setTimeout(() => void report(step), Math.random() * Math.max(complaintSpreadMs, jitterMs));
  }

  /** Asks as a host of a large fleet does. The recorded host was in a small one. */
  async #isWellKnown(step: Step): Promise<boolean> {
    if (step.head.path !== methods.put.path) return false;
    const complaints = hostOutliers(KeyValue.create(decode(methods.put.request, this.bodyOf(step))))?.complaints;
    if (complaints === undefined) return false;
    const read = this.#options.script.start.find(({ head, isWrite }) => head.path === methods.txn.path && isWrite)!;
    const txn = async (request: TxnRequest) =>
      decode(methods.txn.response, await this.#channels[step.channel]!.ask(read, encode(methods.txn.request, request)));
    return complaints.every(await readWellKnown({ txn }));
  }

  close(): void {
    this.isReady = false;
    this.stopIdle();
    for (const channel of this.#channels) channel.close();
    this.#watchStreams.clear();
  }

  bodyOf({ body, patches, head }: Step): Buffer {
    return withRevisions(head.path, patched(body, patches, this.#words), this.#revisions);
  }

  sawRevision(revision: number): void {
    this.#revisions.newest = Math.max(this.#revisions.newest, revision);
  }

  wrote(key: Buffer, revision: number): void {
    this.#revisions.written.set(key.toString('latin1'), revision);
  }

  leaseLost(): void {
    this.close();
    this.#options.onLeaseLost();
    this.#timer = setTimeout(() => {
      this.#writing.clear();
      this.start();
    }, retryMs(restartFailures));
  }

  problem(text: string): void {
    this.#options.onProblem(text);
  }

  resumptionOf(stream: number): Resumption | undefined {
    return this.#options.script.resumptions.get(stream);
  }

  /** Undefined for a stream that the real host resumes at once. */
  roomFor(stream: number): Promise<unknown> | undefined {
    const { start } = this.#options.script;
    const pace = start.find(({ kind }) => kind === 'pace');
    return pace && start.some((step) => step.stream === stream && step.isCommon) ? this.#waitForRoom(pace) : undefined;
  }

  onCommon(events: readonly Event[]): void {
    this.#options.onCommon(events);
  }

  onAuthority(value: Buffer): void {
    const pace = this.#options.script.start.find(({ kind }) => kind === 'pace')!;
    void this.#joined?.authorityChanged(value.toString(), () => this.#waitForRoom(pace));
  }

  onWatching(): void {
    if (this.isReady || this.#unanswered > 0 || this.#nextStep < this.#options.script.start.length) return;
    this.isReady = [...this.#watchStreams.values()].every(({ isWatching }) => isWatching);
    if (this.isReady) this.#options.onReady(this);
  }

  #advance(): void {
    const { start } = this.#options.script;
    while (start[this.#nextStep]?.needs.every((need) => this.#answers[need] !== undefined)) {
      const index = this.#nextStep++;
      const step = start[index]!;
      if (step.kind === 'watch' || step.kind === 'ping' || step.kind === 'plain') {
        this.#send(step);
        continue;
      }
      this.#unanswered++;
      const channel = this.#channels[step.channel]!;
      const answered = (revision: number): void => this.#answered(index, revision);
      if (step.kind === 'pace') void this.#waitForRoom(step).then(answered);
      else if (step.kind === 'probe') queueMicrotask(() => answered(0));
      else if (step.kind === 'authenticate') void channel.logIn(start).then(() => channel.isClosed || answered(0));
      else if (step.kind === 'rights') void this.#joined!.askForRights().then(() => channel.isClosed || answered(0));
      else channel.call(step, answered);
    }
    this.onWatching();
  }

  #answered(index: number, revision: number): void {
    const { renewal } = this.#options.script.start[index]!;
    if (renewal !== undefined) new RenewalStream(this.#channels[renewal.step.channel]!, renewal.step, renewal.periodMs);
    this.#answers[index] = revision;
    this.#unanswered--;
    this.#advance();
  }

  /** Never resolves once the channel is closed. */
  async #waitForRoom(step: Step): Promise<number> {
    const channel = this.#channels[step.channel]!;
    const range = () =>
      new Promise<RangeResponse>((resolve) => channel.call(step, () => resolve(RangeResponse.create())));
    await new Pace({ service: { range }, clock: realClock, random: systemRandom }).room(step.body);
    return this.#revisions.newest;
  }

  #send(step: Step): void {
    const channel = this.#channels[step.channel]!;
    if (step.kind !== 'watch') channel.send(step, idleAttemptsMax);
    else {
      if (!this.#watchStreams.has(step.stream))
        this.#watchStreams.set(step.stream, new WatchesStream(channel, step, this));
      this.#watchStreams.get(step.stream)!.send(step, this.#answers[step.readBy ?? -1] || this.#revisions.newest);
    }
  }
}
