// What a conversation is: one script for the client and one for the server of a TCP connection.
// generator.ts makes conversations, player.ts plays them, and comparison.ts judges the results.

export type Side = 'client' | 'server';
export const sides: readonly Side[] = ['client', 'server'];

/** Bytes in about equal pieces, with a pause between two pieces. */
export interface Transfer {
  readonly bytes: number;
  readonly pieces: number;
  readonly gapMs: number;
}

export type Step =
  | ({ readonly kind: 'send' | 'read' } & Transfer)
  /** Sends and reads at the same time. */
  | { readonly kind: 'exchange'; readonly send: Transfer; readonly read: Transfer }
  | { readonly kind: 'pause'; readonly ms: number }
  /** Waits until no more packets are lost. TCP sends a reset only once, so a lost one is never noticed. */
  | { readonly kind: 'await-no-loss' }
  | { readonly kind: 'half-close' | 'read-to-end' | 'close' | 'reset' };

export interface Conversation extends Readonly<Record<Side, readonly Step[]>> {
  readonly seed: number;
  /** When the client connects. */
  readonly startMs: number;
  /** The server reacts to no other connection until this one has ended. */
  readonly isOneAtATime: boolean;
  /** The side that gets a reset, and how many bytes it has certainly read by then. */
  readonly cut: { readonly side: Side; readonly bytesMin: number } | undefined;
}

export function describe(conversation: Conversation): string[] {
  const { client, isOneAtATime, server, startMs } = conversation;
  return [
    `client, after ${startMs} ms: ${client.map(stepText).join(', ')}`,
    `server${isOneAtATime ? ', one at a time' : ''}: ${server.map(stepText).join(', ')}`,
  ];
}

function stepText(step: Step): string {
  if (step.kind === 'pause') return `pause ${step.ms} ms`;
  if (step.kind === 'exchange') return `send ${transferText(step.send)} and read ${transferText(step.read)}`;
  return 'bytes' in step ? `${step.kind} ${transferText(step)}` : step.kind;
}

function transferText({ bytes, gapMs, pieces }: Transfer): string {
  return pieces === 1 ? `${bytes} B` : `${bytes} B (${pieces} pieces, ${gapMs} ms apart)`;
}
