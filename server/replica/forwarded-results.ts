// Sends the results of forwarded commands back: in one message if they fit, in several if the
// answers are large.

import { apiError, type ErrorKey, errorKeyOf, errorTable } from '../../common/wire/api/errors.ts';
import {
  AlarmResponse,
  AuthUserAddResponse,
  CompactionResponse,
  DeleteRangeResponse,
  LeaseGrantResponse,
  LeaseRevokeResponse,
  MemberListResponse,
  PutResponse,
  TxnResponse,
} from '../../common/wire/api/generated/messages.ts';
import { type Codec, decode, encode } from '../../common/wire/protobuf/codec.ts';
import type { CommandResult } from '../apply/applier.ts';
import { type Command, type ForwardedResult, ForwardedResults } from '../commands/generated/commands.ts';
import { defaultPeerLimits } from '../peer/limits.ts';

/** The result of a command; if it was carried out, with its log index. */
export type Outcome = { readonly response: object; readonly index: number } | { readonly error: Error };

/**
 * Approximate size limit for the results in one message; a larger single result is sent on its own.
 */
const resultsBytesMax = 1024 * 1024;

/** Size limit for one answer: the rest of a message is for the frame, ids and lengths. */
const responseBytesMax = defaultPeerLimits.messageBytesMax - 4096;

const noResponse = Buffer.alloc(0);

export function encodeOutcome(command: Command, outcome: Outcome): ForwardedResult {
  if ('error' in outcome) return { index: 0, response: noResponse, error: errorKeyOf(outcome.error) ?? 'timeout' };
  const { index, response } = outcome;
  if (resultBytes(command, response) > responseBytesMax) return withoutAnswer({ index });
  return { index, response: encodeResult(command, response), error: '' };
}

/**
 * The result of a command that was carried out but whose answer cannot be sent. Sending nothing
 * would mean that the outcome is unknown.
 */
export function withoutAnswer({ index }: Pick<ForwardedResult, 'index'>): ForwardedResult {
  return { index, response: noResponse, error: 'answerTooLarge' satisfies ErrorKey };
}

/** Splits the results, in order; a part exceeds `bytesMax` only if it has a single result. */
export function* inParts(results: readonly ForwardedResult[], bytesMax = resultsBytesMax): Generator<ForwardedResults> {
  for (let first = 0; first < results.length;) {
    let end = first + 1;
    let bytes = results[first]!.response.length;
    while (end < results.length && bytes + results[end]!.response.length <= bytesMax) {
      bytes += results[end]!.response.length;
      end++;
    }
    yield { first, results: results.slice(first, end) };
    first = end;
  }
}

/** Collects the answers to the commands of one proposal. */
export class ForwardedAnswers {
  readonly results: CommandResult[] = [];
  /** Log index of the last command that was carried out. */
  lastIndex = 0;
  readonly #commands: readonly Command[];
  #left: number;

  constructor(commands: readonly Command[]) {
    this.#commands = commands;
    this.#left = commands.length;
  }

  /** Returns whether all commands have been answered. Throws on malformed bytes. */
  take(part: Buffer): boolean {
    const { first, results } = decode(ForwardedResults, part);
    for (const [i, { index, response, error }] of results.entries()) {
      const command = this.#commands[first + i];
      if (command === undefined || this.results[first + i] !== undefined) continue;
      this.#left--;
      this.lastIndex = Math.max(this.lastIndex, index);
      this.results[first + i] =
        error === '' ? { response: decodeResult(command, response) } : { error: knownError(error) };
    }
    return this.#left === 0;
  }
}

/**
 * An error named by another member. One that this version does not know becomes a timeout: the
 * outcome is unknown.
 */
export function knownError(key: string): Error {
  return apiError(key in errorTable ? (key as ErrorKey) : 'timeout');
}

function resultBytes(command: Command, response: object): number {
  return codecOf(command).size(response);
}

function encodeResult(command: Command, response: object): Buffer {
  return encode(codecOf(command), response);
}

/** Throws WireError on malformed bytes. */
function decodeResult(command: Command, bytes: Buffer): object {
  return decode(codecOf(command), bytes) as object;
}

function codecOf(command: Command): Codec<unknown> {
  if (command.put !== undefined) return PutResponse;
  if (command.deleteRange !== undefined) return DeleteRangeResponse;
  if (command.txn !== undefined) return TxnResponse;
  if (command.compact !== undefined) return CompactionResponse;
  if (command.leaseGrant !== undefined) return LeaseGrantResponse;
  if (command.leaseRevoke !== undefined) return LeaseRevokeResponse;
  if (command.leaseCheckpoint !== undefined) return LeaseGrantResponse;
  if (command.alarm !== undefined) return AlarmResponse;
  // All changes of users and roles have the same answer.
  if (command.auth !== undefined) return AuthUserAddResponse;
  // Membership changes and member attributes are answered with the member list.
  return MemberListResponse;
}
