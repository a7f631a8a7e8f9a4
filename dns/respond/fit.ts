// Encodes an answer within the size limit of its transport, with each record once. If all answers
// fit, glue that does not fit is omitted silently (RFC 2181 section 9). If not, the client gets as
// many instances as fit together with their addresses, and TC, so that it can use these and may
// retry over TCP. client-order.ts selects the instances. Answers that exceed even the limit of TCP
// have no TC, because there is no larger transport.

import type { InstanceEntry } from '../../registry/catalog/selection.ts';
import { firstInOrder } from '../../registry/resolve/client-order.ts';
import type { Encoded } from '../wire/content.ts';
import { type MessageWriter, truncatedBit } from '../wire/message-writer.ts';
import { RecordType } from '../wire/protocol.ts';
import { type AnswerRecord, identityOf, type ResourceRecord } from '../wire/record.ts';
import { shareOf } from '../wire/rotation.ts';
import { type Answer, type AnswerRecords, type InstanceRecords, isEmpty, type Question } from '../zone/answer.ts';
import { splitRecords } from '../zone/split-records.ts';

export interface Fitted {
  /** One message, or one for each side of a split. */
  readonly encoded: readonly Encoded[];
  readonly isTruncated: boolean;
  /** Nothing was omitted, so any higher limit and any other client get the same message. */
  readonly isComplete: boolean;
}

export interface FitOptions {
  readonly writer: MessageWriter;
  readonly octetsMax: number;
  /** False over TCP, where TC has no meaning. */
  readonly mayTruncate: boolean;
  /** `clientMark` of the client's address. */
  readonly client: number;
}

/** Pointers have 14 bits, so they cannot reach answers after this offset. */
const pointableOctets = 0x4000;

const leastDataOctets: ReadonlyMap<number, number> = new Map([
  [RecordType.A, 4],
  [RecordType.AAAA, 16],
  [RecordType.SRV, 9],
]);

export function fitAnswer(question: Question, answer: Answer, options: FitOptions): Fitted {
  const { answers } = answer;
  if (isEmpty(answers)) return fitNegative(question, answer, options);
  if (!('members' in answers) || answers.sides === undefined) return fitMessage(question, answer, options);
  const { recordsOf, sides } = answers;
  const fitted = sides.map(({ members }) =>
    fitMessage(question, { ...answer, answers: { members, isTiered: false, recordsOf } }, options),
  );
  const isTruncated = fitted.some((each) => each.isTruncated);
  const encoded = fitted.map(({ encoded: [only] }, at) => ({
    ...only!,
    // A client that retries over TCP draws again. If only those of a large side did, a small side would get too many.
    message: isTruncated ? withTruncatedBit(only!.message) : only!.message,
    share: sides[at]!.share,
  }));
  return { encoded, isTruncated, isComplete: fitted.every((each) => each.isComplete) };
}

function withTruncatedBit(message: string): string {
  return message.slice(0, 2) + String.fromCharCode(message.charCodeAt(2) | truncatedBit) + message.slice(3);
}

function fitMessage(question: Question, answer: Answer, options: FitOptions): Fitted {
  const { answers } = answer;
  const leastOctets =
    ('members' in answers ? answers.members.length : answers.length) * leastRecordOctets(question.type);
  if (leastOctets < options.octetsMax) {
    const whole = new Fitting(question, answer, options, true);
    whole.add(inRegistryOrder(answers), false);
    if (!whole.isCut && options.writer.length <= pointableOctets) return whole.finish();
    if (!whole.isCut) {
      const long = new Fitting(question, answer, options, false);
      long.add(inRegistryOrder(answers), false);
      return long.finish();
    }
  }
  const isPaired = question.type === RecordType.SRV;
  const cut = cutAnswer(question, answer, options, isPaired);
  // Names may be so long that not even one answer fits together with its address.
  return cut.isEmpty && isPaired ? cutAnswer(question, answer, options, false).finish() : cut.finish();
}

/** NXDOMAIN is encoded for every query, and needs none of the bookkeeping of `Fitting`. */
function fitNegative(question: Question, { rcode, authority }: Answer, { writer, octetsMax }: FitOptions): Fitted {
  writer.begin(question, rcode, { octetsMax, pointsToAnswers: false });
  const isComplete = authority.every((record) => writer.append('authority', record));
  return { encoded: [{ message: writer.finish(), share: 1 }], isTruncated: false, isComplete };
}

function cutAnswer(question: Question, answer: Answer, options: FitOptions, isPaired: boolean): Fitting {
  const { answers } = answer;
  const begin = (): Fitting => new Fitting(question, answer, options, options.octetsMax <= pointableOctets);
  const fitting = begin();
  if (!('members' in answers)) {
    fitting.add(answers, isPaired);
    return fitting;
  }
  const members = addInClientOrder(fitting, answers, { ...options, isPaired });
  if (answers.split === undefined || members.length === 0) return fitting;
  // The weights depend on which instances fit.
  const weighted = begin();
  weighted.add(splitRecords(members, answers.split, answers.recordsOf), isPaired);
  weighted.isCut ||= fitting.isCut;
  return weighted;
}

/** The size of a pointer to the owner, the fixed fields, and the shortest data of that type. */
function leastRecordOctets(type: number): number {
  return 12 + (leastDataOctets.get(type) ?? 1);
}

/** The same order on every responder, the best priority first. */
function* inRegistryOrder(answers: AnswerRecords): Iterable<AnswerRecord> {
  if (!('members' in answers)) {
    yield* answers;
    return;
  }
  const { members, recordsOf, split } = answers;
  const byPriority = (a: InstanceEntry, b: InstanceEntry) =>
    a.instance.priority - b.instance.priority || a.mark - b.mark;
  const sorted = members.length > 1 ? members.toSorted(byPriority) : members;
  if (split !== undefined) yield* splitRecords(sorted, split, recordsOf);
  else for (const member of sorted) yield* recordsOf(member);
}

/** Returns the instances that have fitted whole. */
function addInClientOrder(
  fitting: Fitting,
  answers: InstanceRecords,
  { client, octetsMax, isPaired }: FitOptions & { readonly isPaired: boolean },
): readonly InstanceEntry[] {
  const { members, recordsOf } = answers;
  let first: readonly InstanceEntry[] = [];
  let done = 0;
  // An address takes at least 16 octets, an SRV record with its address 37. If instances share
  // addresses, more of them fit.
  for (let count = Math.ceil(octetsMax / (isPaired ? 37 : 16)); done < members.length && !fitting.isCut; count *= 8) {
    first = firstInOrder(answers, client, count);
    for (; done < first.length && !fitting.isCut; done++) fitting.add(recordsOf(first[done]!), isPaired);
  }
  return first.slice(0, done - Number(fitting.isCut));
}

/** One message that is being filled. */
class Fitting {
  readonly #answer: Answer;
  readonly #options: FitOptions;
  readonly #starts: number[] = [];
  readonly #weights: number[] = [];
  readonly #glue: ResourceRecord[] = [];
  readonly #places = new Map<string, number>();
  #priority: number | undefined;
  /** The end of the records with the best priority. */
  #movableEnd = 0;
  #glueOctets = 0;
  isCut = false;

  constructor(question: Question, answer: Answer, options: FitOptions, pointsToAnswers: boolean) {
    this.#answer = answer;
    this.#options = options;
    const { writer, octetsMax } = options;
    writer.begin(question, answer.rcode, { octetsMax, pointsToAnswers });
  }

  get isEmpty(): boolean {
    return this.#starts.length === 0;
  }

  /** Appends answers until one does not fit; with `isPaired`, its glue must fit as well. */
  add(records: Iterable<AnswerRecord>, isPaired: boolean): void {
    const { writer } = this.#options;
    for (const { record, glue, share } of records) {
      const { priority, weight } = share ?? { priority: 0, weight: 1 };
      const identity = identityOf(record);
      const place = this.#places.get(identity);
      if (place !== undefined) {
        if (priority === this.#priority && place < this.#weights.length) this.#weights[place]! += shareOf(weight);
        continue;
      }
      const start = writer.length;
      const owed = isPaired ? glue.reduce((sum, each) => sum + writer.glueOctets(each), this.#glueOctets) : 0;
      if (!writer.append('answer', record, owed)) {
        this.isCut = true;
        return;
      }
      this.#glueOctets = owed;
      this.#places.set(identity, this.#starts.length);
      this.#glue.push(...glue);
      this.#starts.push(start);
      this.#priority ??= priority;
      if (priority !== this.#priority) continue;
      this.#weights.push(shareOf(weight));
      this.#movableEnd = writer.length;
    }
  }

  finish(): Fitted {
    const { writer, mayTruncate } = this.#options;
    let isComplete = !this.isCut;
    if (this.isCut && mayTruncate) writer.setTruncated();
    for (const record of this.#answer.authority) isComplete = writer.append('authority', record) && isComplete;
    isComplete = this.#appendGlue() && isComplete;
    const starts = [...this.#starts.slice(0, this.#weights.length), this.#movableEnd];
    const weights = this.#weights;
    const movable = weights.length < 2 ? undefined : { starts, weights, pointers: [...writer.pointers] };
    return {
      encoded: [{ message: writer.finish(), movable, share: 1 }],
      isTruncated: this.isCut && mayTruncate,
      isComplete,
    };
  }

  #appendGlue(): boolean {
    for (const record of this.#glue) {
      const identity = identityOf(record);
      if (this.#places.has(identity)) continue;
      this.#places.set(identity, Number.POSITIVE_INFINITY);
      if (!this.#options.writer.append('additional', record)) return false;
    }
    return true;
  }
}
