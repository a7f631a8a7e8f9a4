// Breaks a rule of the product on purpose, from outside, by replacing a member of a class.

import type { MessageBody, Outbox } from '../../server/raft/message.ts';
import type { RaftLog } from '../../server/raft/raft-log.ts';

/**
 * Members of the server's classes. Those that a mutation replaces or reads are declared `private`,
 * because a `#private` member cannot be reached from outside.
 */
export type Inside = Record<string, unknown> & object;
export type Method = (this: Inside, ...args: never[]) => unknown;

export interface Mutation {
  readonly title: string;
  readonly target: { readonly prototype: object };
  readonly member: string;
  /** The member's replacement, given the original. */
  readonly mutate: (original: Method) => Method;
}

/** Applies the mutation and returns a function that reverts it. */
export function plant({ target, member, mutate }: Mutation): () => void {
  const descriptor = Object.getOwnPropertyDescriptor(target.prototype, member);
  if (descriptor === undefined) throw new Error(`${member} is not there to be mutated`);
  const original = (descriptor.get ?? descriptor.value) as Method;
  const mutated = mutate(original);
  const changed = descriptor.get === undefined ? { ...descriptor, value: mutated } : { ...descriptor, get: mutated };
  Object.defineProperty(target.prototype, member, changed);
  return () => Object.defineProperty(target.prototype, member, descriptor);
}

/** Sends at once the messages that must wait for the disk. */
export function hasten(kind: MessageBody['kind']): (original: Method) => Method {
  return (original) =>
    function (this: Inside, ...args: never[]) {
      const [to, body] = args as unknown as [bigint, MessageBody];
      return body.kind === kind ? (this as unknown as Outbox).send(to, body) : original.apply(this, args);
    };
}

/** Treats the whole log as durable while the original runs. */
export function countUnstable(original: Method): Method {
  return function (this: Inside) {
    const log = this.log as RaftLog;
    const { stableIndex } = log;
    log.stableIndex = log.lastIndex;
    original.apply(this);
    log.stableIndex = stableIndex;
  };
}

/** Unhandled rejections of mutated code are for the simulator, not for the test runner. */
export function keepRejections(): () => void {
  const listeners = process.listeners('unhandledRejection');
  process.removeAllListeners('unhandledRejection');
  return () => {
    for (const listener of listeners) process.on('unhandledRejection', listener);
  };
}
