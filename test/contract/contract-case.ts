// A case of the contract: a title and steps, each a call with the exact response that it must get.
// Cases do not depend on a transport or a server: run-case.ts runs them over any wire with anything
// that serves the API.
//
// Every case starts with an empty store. Revisions from 1 to 999 in requests, and all revisions in
// responses, are relative to that: the first change of a case has revision 1. Responses are
// compared in the short form of short-form.ts.

import { type MethodName, methods } from '../../common/wire/api/generated/service.ts';
import { messageTypeOf } from '../../common/wire/api/json.ts';
import type { Method } from '../../common/wire/api/method.ts';
import type { Short } from './short-form.ts';

/** A request to a call of the method table. */
export interface Ask {
  readonly method: Method;
  readonly request: unknown;
}

type RequestOf<Name extends MethodName> = (typeof methods)[Name]['request'] extends {
  read(b: Buffer, start: number, end: number): infer Request;
}
  ? Request
  : never;

/** Omitted fields have protobuf's default. */
export function ask<Name extends MethodName>(name: Name, init: Partial<RequestOf<Name>> = {}): Ask {
  const method = methods[name] as Method;
  return { method, request: messageTypeOf(method.request).create(init) };
}

/** Where etcd 3.4, with which the contract is compared, differs from 3.6, and why. */
export interface Older {
  readonly because: string;
  readonly expected: Short | string | readonly Short[];
}

export type Step =
  /** A unary call and its response, or `CODE message`. */
  | {
      readonly kind: 'call';
      readonly ask: Ask;
      readonly expected: Short | string;
      /** Fields whose values differ between runs; shown as `any` if they are set. */
      readonly any: readonly string[];
      readonly older: Older | undefined;
    }
  /** Opens a stream with a name chosen by the case and sends these requests. */
  | { readonly kind: 'open'; readonly stream: string; readonly asks: readonly Ask[] }
  | { readonly kind: 'send'; readonly stream: string; readonly ask: Ask }
  /**
   * The stream's next messages. Messages with events of one watch count as one, however they were
   * split.
   */
  | {
      readonly kind: 'hear';
      readonly stream: string;
      readonly expected: readonly Short[];
      readonly older: Older | undefined;
    }
  /** The client closes its side, and the stream ends with this: `OK`, or `CODE message`. */
  | { readonly kind: 'end'; readonly stream: string; readonly expected: string };

export interface ContractCase {
  readonly title: string;
  readonly steps: readonly Step[];
  /** Why etcd 3.4 cannot run the case. */
  readonly notIn34?: string;
  /** Why only the leader can respond: the case is not run on a follower or through a proxy. */
  readonly leaderOnly?: string;
}

interface CallRest {
  readonly any?: readonly string[];
  readonly older?: Older;
}

export function call(asked: Ask, expected: Short, { any = [], older }: CallRest = {}): Step {
  return { kind: 'call', ask: asked, expected, any, older };
}

/** `expected` is the name of the gRPC code and the message. */
export function refused(asked: Ask, expected: string, older?: Older): Step {
  return { kind: 'call', ask: asked, expected, any: [], older };
}

export function open(stream: string, ...asks: readonly Ask[]): Step {
  return { kind: 'open', stream, asks };
}

export function send(stream: string, asked: Ask): Step {
  return { kind: 'send', stream, ask: asked };
}

export function hear(stream: string, expected: readonly Short[], older?: Older): Step {
  return { kind: 'hear', stream, expected, older };
}

export function end(stream: string, expected: string): Step {
  return { kind: 'end', stream, expected };
}
