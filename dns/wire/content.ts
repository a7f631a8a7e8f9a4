// An encoded answer as a cache keeps it, ready to be sent many times: one fixed message, one whose
// records rotate, or one of several that is drawn for each use. Threads exchange it as plain data.

import type { Random } from '../../common/runtime/random.ts';
import { type Movable, RotatingMessage, WeightedTurns } from './rotation.ts';

/** One message of an answer. */
export interface Encoded {
  /** As latin1 text, without an OPT record, with id 0 and the name in lower case. */
  readonly message: string;
  /** Absent if the message has only one order. */
  readonly movable?: Movable | undefined;
  /** How often it is sent, compared with the other messages of the answer. */
  readonly share: number;
}

/**
 * A message with only one order is kept as latin1 text. With thousands of names, a query mostly waits
 * for memory, and a string has its octets in one place with its length, where a Buffer has two.
 */
export type Message = RotatingMessage | string;

export type Content = DrawnMessages | Message;

/** The messages for the sides of a split. */
export class DrawnMessages {
  readonly messages: readonly Message[];
  readonly shares: readonly number[];
  readonly #turns: WeightedTurns;

  constructor(encoded: readonly Encoded[], random: Random) {
    this.messages = encoded.map((each) => messageOf(each, random));
    this.shares = encoded.map(({ share }) => share);
    this.#turns = new WeightedTurns(this.shares, random);
  }

  draw(): Message {
    return this.messages[this.#turns.next(this.shares)]!;
  }
}

export function contentOf(encoded: readonly Encoded[], random: Random): Content {
  return encoded.length === 1 ? messageOf(encoded[0]!, random) : new DrawnMessages(encoded, random);
}

/** The inverse of `contentOf`. */
export function encodedOf(content: Content): Encoded[] {
  const { messages, shares } = content instanceof DrawnMessages ? content : { messages: [content], shares: [1] };
  return messages.map((each, at) =>
    typeof each === 'string'
      ? { message: each, share: shares[at]! }
      : { message: each.message.toString('latin1'), movable: each.movable, share: shares[at]! },
  );
}

/** The length of the longest message. */
export function octetsMaxOf(encoded: readonly Encoded[]): number {
  return encoded.reduce((most, { message }) => Math.max(most, message.length), 0);
}

function messageOf({ message, movable }: Encoded, random: Random): Message {
  return movable === undefined ? message : new RotatingMessage(Buffer.from(message, 'latin1'), movable, random);
}
