// What a job is, and the steps from which the tables build theirs. A step throws unless it gets the expected result.
// In its line and its body, `$name` stands for a value of the turn.

import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { eventually } from '../../harness/eventually.ts';
import type { Cleanup } from '../cleanup.ts';
import { each } from '../filling.ts';
import type { Role } from './programs.ts';
import type { System } from './system.ts';

export interface Turn {
  readonly system: System;
  /** Those of the system; `count`; the operation's index `i`; `n`, which no other turn has; and what steps keep. */
  readonly values: Record<string, string | number>;
  /** Runs at the end of the sample. */
  readonly cleanup: Cleanup;
}

/** `line` is the request or the command that Rollcall gets. */
export type Step = ((turn: Turn) => unknown) & { readonly line?: string };

export interface Job {
  readonly name: string;
  /** One operation. Only these steps are measured. */
  readonly steps: readonly Step[];
  readonly before?: readonly Step[];
  readonly after?: readonly Step[];
  /** Operations in a sample, and how many run at a time. */
  readonly count?: number;
  readonly inFlight?: number;
  /** The default is three. */
  readonly samples?: number;
  /** The operation itself is ten times as large at the large size. */
  readonly grows?: boolean;
  /** The peer has nothing that does the same work. */
  readonly isAlone?: boolean;
}

export type Traits = Partial<Omit<Job, 'steps'>>;

export interface Wishes {
  /** The peer's line, if it differs. With an empty one, the peer skips the step. */
  readonly peer?: string;
  /** How often the mark must occur, as a number or the name of a value. The default is at least once. */
  readonly least?: number | string;
  readonly exactly?: number | string;
  /** The named groups of its match become values. */
  readonly keep?: RegExp;
  /** Of a request. Anything but a text is sent as JSON. */
  readonly body?: string | object | ((turn: Turn) => object);
  readonly at?: Role;
  /** Of a command: the highest exit code that is no failure. */
  readonly codeMax?: number;
}

export type More = Wishes & Traits;
export type Mark = string | RegExp;

export const job = (name: string, steps: Step | readonly Step[], traits: Traits = {}): Job => ({
  name,
  steps: [steps].flat(),
  ...traits,
});

export const nameOf = (line: string): string => line.replace(/\$(\w+)/g, (_, name) => name.toUpperCase());

/** A request such as `GET /v1/kv/one`, which must get status 200 and an answer with the mark. */
export function ask(line: string, mark: Mark = '', wishes: Wishes = {}): Step {
  const { at = 'edge', body = '' } = wishes;
  return checked(line, mark, wishes, async (turn, own) => {
    const content = typeof body === 'function' ? body(turn) : body;
    const sent = expanded(typeof content === 'string' ? content : JSON.stringify(content), turn);
    const answer = await turn.system.request(at, own, sent);
    return { isGood: answer.statusCode === 200, output: await text(answer) };
  });
}

/** A command such as `kv get one`, which must succeed and print the mark. */
export function run(line: string, mark: Mark = '', wishes: Wishes = {}): Step {
  return checked(line, mark, wishes, async ({ system }, own) => {
    const { code, output } = await system.command(own);
    return { isGood: code <= (wishes.codeMax ?? 0), output };
  });
}

function checked(
  line: string,
  mark: Mark,
  { peer = line, least = 1, exactly, keep }: Wishes,
  perform: (turn: Turn, line: string) => Promise<{ isGood: boolean; output: string }>,
): Step {
  const step = async (turn: Turn): Promise<void> => {
    const own = expanded(turn.system.isOurs ? line : peer, turn);
    if (own === '') return;
    const { isGood, output } = await perform(turn, own);
    if (!isGood) throw new Error(`${own} failed: ${output.slice(-400)}`);
    const wanted = numberOf(exactly ?? least, turn);
    const found = mark === '' ? 1 : output.split(typeof mark === 'string' ? expanded(mark, turn) : mark).length - 1;
    if (exactly === undefined ? found < wanted : found !== wanted)
      throw new Error(`${own} gave ${mark} ${found} times instead of ${wanted}: ${output.slice(0, 400)}`);
    Object.assign(turn.values, keep?.exec(output)?.groups);
  };
  return Object.assign(step, { line });
}

export function expanded(template: string, { values }: Turn): string {
  return template.replace(/\$(\w+)/g, (word, name) => String(values[name] ?? word));
}

export function numberOf(count: number | string, { values }: Turn): number {
  const number = typeof count === 'string' ? Number(values[count]) : count;
  if (Number.isNaN(number)) throw new Error(`no number is called ${count}`);
  return number;
}

let turns = 0;

/** Runs the steps in order, for each index below `count`. */
export function repeated(count: number | string, steps: Step | readonly Step[], inFlight = 1): Step {
  return (turn) =>
    each(0, numberOf(count, turn), inFlight, (i) =>
      inOrder([steps].flat(), { ...turn, values: { ...turn.values, i, n: ++turns } }),
    );
}

export async function inOrder(steps: readonly Step[], turn: Turn): Promise<void> {
  for (const step of steps) await step(turn);
}

export function until(step: Step): Step {
  return (turn) => eventually(step.line ?? 'a condition', async () => (await step(turn)) ?? true);
}

/** Writes a file into the directory in which commands run. */
export function write(name: string, content: (turn: Turn) => unknown): Step {
  return (turn) =>
    writeFile(join(turn.system.place.directory, expanded(name, turn)), expanded(JSON.stringify(content(turn)), turn));
}

/** One item for each index below `count`. */
export function listOf<T>(count: number | string, turn: Turn, item: (index: number) => T): T[] {
  return Array.from({ length: numberOf(count, turn) }, (_, index) => item(index));
}
