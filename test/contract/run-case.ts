// Runs one case over one wire: empties the store, then executes the steps. Throws an assertion
// error that names the step.

import assert from 'node:assert/strict';
import {
  AlarmRequestAlarmAction,
  type AlarmResponse,
  type DeleteRangeResponse,
  type LeaseLeasesResponse,
} from '../../common/wire/api/generated/messages.ts';
import { messageTypeOf } from '../../common/wire/api/json.ts';
import type { Method } from '../../common/wire/api/method.ts';
import { type Ask, ask, type ContractCase, type Step } from './contract-case.ts';
import { absolute, type Short, shortForm } from './short-form.ts';
import { Refused, type Wire, type WireStream } from './wire.ts';

export interface Played {
  readonly wire: Wire;
  /** The server is etcd 3.4: the differences that a case names are expected. */
  readonly older: boolean;
}

/** Why this wire cannot run the case, or undefined. */
export function impossible({ steps, notIn34 }: ContractCase, { wire, older }: Played): string | undefined {
  if (older && notIn34 !== undefined) return notIn34;
  if (wire.streamsOnly && !steps.some(({ kind }) => kind === 'open')) return 'unary calls are the same as over JSON';
  const missing = steps.flatMap(asksOf).find(({ method }) => !wire.carries(method));
  return missing === undefined ? undefined : `${wire.name} does not carry ${missing.method.name}`;
}

function asksOf(step: Step): readonly Ask[] {
  if (step.kind === 'open') return step.asks;
  return step.kind === 'call' || step.kind === 'send' ? [step.ask] : [];
}

export async function runCase(contractCase: ContractCase, played: Played): Promise<void> {
  const run = new CaseRun(played, await emptied(played.wire));
  try {
    for (const [i, step] of contractCase.steps.entries()) {
      await run.play(step, `step ${i + 1}`);
    }
  } finally {
    run.close();
  }
}

/** Removes everything that an earlier case has left; returns the revision afterwards. */
export async function emptied(wire: Wire): Promise<number> {
  const send = <A>({ method, request }: Ask): Promise<A> => wire.unary(method, request) as Promise<A>;
  const { alarms } = await send<AlarmResponse>(ask('alarm'));
  for (const { memberId, alarm } of alarms) {
    await send(ask('alarm', { action: AlarmRequestAlarmAction.DEACTIVATE, memberId, alarm }));
  }
  const { leases } = await send<LeaseLeasesResponse>(ask('leaseLeases'));
  for (const { id } of leases) await send(ask('leaseRevoke', { id }));
  const everything = { key: Buffer.of(0), rangeEnd: Buffer.of(0) };
  const { header } = await send<DeleteRangeResponse>(ask('deleteRange', everything));
  return header!.revision;
}

class CaseRun {
  readonly #played: Played;
  readonly #base: number;
  readonly #streams = new Map<string, { stream: WireStream; method: Method }>();

  constructor(played: Played, base: number) {
    this.#played = played;
    this.#base = base;
  }

  async play(step: Step, where: string): Promise<void> {
    switch (step.kind) {
      case 'call':
        return this.#call(step, where);
      case 'open': {
        const { method } = step.asks[0]!;
        const stream = this.#played.wire.open(method);
        this.#streams.set(step.stream, { stream, method });
        for (const asked of step.asks) stream.send(this.#request(asked));
        if (!method.requestStream) stream.halfClose();
        return;
      }
      case 'send':
        this.#streams.get(step.stream)!.stream.send(this.#request(step.ask));
        return;
      case 'hear':
        return this.#hear(step, where);
      case 'end': {
        const { stream } = this.#streams.get(step.stream)!;
        stream.halfClose();
        await stream.heard.until(() => false);
        assert.equal(stream.heard.outcome, step.expected, where);
        assert.deepEqual(stream.heard.messages, [], `${where}: messages that were not expected`);
      }
    }
  }

  close(): void {
    for (const { stream } of this.#streams.values()) stream.cancel();
  }

  #request({ method, request }: Ask): unknown {
    return absolute(messageTypeOf(method.request), request, this.#base);
  }

  async #call({ ask: asked, expected, any, older }: Step & { kind: 'call' }, where: string): Promise<void> {
    const outcome = await this.#outcome(asked, any);
    const wanted = this.#played.older && older !== undefined ? older.expected : expected;
    assert.deepEqual(outcome, wanted, `${where}: ${asked.method.name}`);
  }

  async #outcome({ method, request }: Ask, any: readonly string[]): Promise<Short | string> {
    try {
      const answer = await this.#played.wire.unary(method, this.#request({ method, request }));
      const short = shortForm(messageTypeOf(method.response), answer, this.#base);
      return Object.fromEntries(
        Object.entries(short).map(([name, value]) => [name, any.includes(name) ? 'any' : value]),
      );
    } catch (error) {
      if (error instanceof Refused) return String(error);
      throw error;
    }
  }

  async #hear({ stream: name, expected, older }: Step & { kind: 'hear' }, where: string): Promise<void> {
    const { stream, method } = this.#streams.get(name)!;
    const { heard } = stream;
    const wanted = (this.#played.older && older !== undefined ? older.expected : expected) as readonly Short[];
    const type = messageTypeOf(method.response);
    const shorts = (): Short[] => joined(heard.messages.map((message) => shortForm(type, message, this.#base)));
    await heard.until(() => weight(shorts()) >= weight(wanted));
    assert.deepEqual(shorts(), wanted, `${where}: what ${name} hears${heard.outcome ? ` (${heard.outcome})` : ''}`);
    heard.messages.length = 0;
  }
}

/**
 * Merges consecutive messages with events of one watch. Their headers only show the store's
 * revision.
 */
function joined(messages: readonly Short[]): Short[] {
  const result: Short[] = [];
  for (const message of messages) {
    const { events, rev: _rev, fragment: _fragment, ...rest } = message;
    const last = result.at(-1);
    if (!Array.isArray(events)) result.push(message);
    else if (Array.isArray(last?.events) && last.watch_id === message.watch_id) {
      result[result.length - 1] = { ...last, events: [...last.events, ...events] };
    } else result.push({ ...rest, events });
  }
  return result;
}

/** How much has arrived: the number of messages and of events in them. */
function weight(messages: readonly Short[]): number {
  return messages.reduce((sum, { events }) => sum + 1000 + (Array.isArray(events) ? events.length : 0), 0);
}
