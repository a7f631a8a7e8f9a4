// Compares what both sides saw of a conversation, directly and through the proxy. Everything must be
// equal, except the number of bytes that arrive just before a reset, which TCP leaves open. Pure.

import { isDeepStrictEqual } from 'node:util';
import { type Conversation, describe, type Side, sides } from './conversation.ts';
import type { Seen } from './endpoint.ts';
import type { Outcome } from './player.ts';

export interface Played {
  readonly conversation: Conversation;
  readonly direct: Outcome;
  readonly virtual: Outcome;
}

/** One report for each conversation that differs, the shortest first. */
export function disagreements(played: readonly Played[]): string[] {
  return played
    .toSorted((a, b) => stepCount(a.conversation) - stepCount(b.conversation))
    .flatMap((each) => {
      const problems = sides.flatMap((side) => problemOf(each, side) ?? []);
      return problems.length === 0 ? [] : [report(each.conversation, problems)];
    });
}

export function report(conversation: Conversation, problems: readonly string[]): string {
  return [`seed ${conversation.seed}`, ...describe(conversation), ...problems].join('\n  ');
}

function problemOf({ conversation, direct, virtual }: Played, side: Side): string | undefined {
  const cut = conversation.cut?.side === side ? conversation.cut : undefined;
  const certain = ({ bytes, digest, ending, isIntact }: Seen): object =>
    cut === undefined
      ? { bytes, digest, ending, isIntact }
      : { bytes: Math.min(bytes, cut.bytesMin), ending, isIntact };
  // Otherwise two runs that fail alike would agree.
  if (!direct[side].isIntact || direct[side].ending !== (cut === undefined ? 'finished' : 'error')) {
    return `the direct run is not as scripted: the ${side} saw ${seenText(direct[side])}`;
  }
  if (isDeepStrictEqual(certain(direct[side]), certain(virtual[side]))) return undefined;
  return `the ${side} saw ${seenText(virtual[side])}; directly ${seenText(direct[side])}`;
}

function seenText({ bytes, detail, digest, ending, isIntact }: Seen): string {
  return `${bytes} ${isIntact ? '' : 'damaged '}B (${digest}), ${ending}${detail && ` (${detail})`}`;
}

function stepCount({ client, server }: Conversation): number {
  return client.length + server.length;
}
