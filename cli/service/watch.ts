// `service watch`: prints what happens to a service, or runs a command for each event, one at a
// time. While the command runs, further events about one instance are merged, so a slow command
// lags but never fills the memory.

import { printableLine } from '../../common/printable-text.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { entryWords, matchesWords, unknownWord } from '../../registry/journal/entry-words.ts';
import { selectEntries } from '../../registry/journal/journal-queries.ts';
import { decisionMs, isUndecided, PendingEntries } from '../../registry/journal/pending-entries.ts';
import { changeWords, isReported, type JournalEntry, subjectOf } from '../../registry/records/journal/journal-entry.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import { usageError, withServiceName } from '../service-arguments.ts';
import type { Session } from '../session.ts';
import { type CommandEnvironment, runWithin } from '../terminal/child-command.ts';
import { defineVerb, durationFlag, textFlag } from '../verb.ts';
import { followChanges, followErrors } from './change-stream.ts';
import { entryRow } from './entry-text.ts';

export const serviceWatch = defineVerb({
  name: 'service watch',
  usage: '[NAME] [flags] [-- COMMAND ARGS…]',
  summary: 'shows what happens to a service as it happens, or runs a command for each event',
  details: [
    'A COMMAND gets the event in ROLLCALL_EVENT and ROLLCALL_EVENT_SERVICE, _INSTANCE, _NODE, _STATUS, _BEFORE, _CAUSE,',
    '_ACTOR, _TIME and _COUNT, and as JSON on standard input. It runs for one event at a time.',
  ].join('\n'),
  options: {
    on: textFlag('', 'WORD,…', `only these events or statuses: ${entryWords.join(', ')}`),
    timeout: durationFlag('1m', 'how long a command may take before it is ended', { minMs: 100, maxMs: 86_400_000 }),
  },
  async run({ args, afterDashes, values, session }) {
    const command = afterDashes ?? [];
    const [service, ...more] = withServiceName(args.slice(0, args.length - command.length));
    if (more.length > 0) throw usageError('service watch needs at most one argument, the name of the service');
    if (afterDashes !== undefined && command.length === 0) throw usageError('no command after --');
    const words = wordsOf(values.on);
    const handle =
      command.length === 0
        ? (entry: JournalEntry) => print(session, entry)
        : (entry: JournalEntry) => runFor(session, { command, entry, timeoutMs: values.timeout });
    const pending = new PendingEntries();
    let isWorking = false;
    const work = async (): Promise<void> => {
      if (isWorking) return;
      isWorking = true;
      while (pending.size > 0) for (const entry of pending.take()) await handle(entry);
      isWorking = false;
    };
    return new Promise((_, reject) => {
      const refused = (error: Error): void => reject(new ExitError(exitCodes.error, error.message, { cause: error }));
      const decided = new DecidedEntries(session.clock, (entries) => {
        for (const entry of entries) if (matchesWords(entry, words)) pending.add(entry);
        work().catch(reject);
      });
      const received = (entries: readonly JournalEntry[]): void => decided.add(selectEntries(entries, { service }));
      const wantsErrors = words.length === 0 || words.some((word) => word.startsWith('errors'));
      if (wantsErrors) followErrors(session, received);
      followChanges(session, received, refused).catch(reject);
    });
  },
});

function wordsOf(text: string): readonly string[] {
  const words = text === '' ? [] : text.split(',').map((word) => word.trim());
  const unknown = unknownWord(words);
  if (unknown !== undefined) throw usageError(`--on: "${unknown}" is none of ${entryWords.join(', ')}`);
  return words;
}

async function print({ out, printer }: Session, entry: JournalEntry): Promise<void> {
  const line = printer.format === 'json' ? JSON.stringify(entry) : printableLine(entryRow(entry).join('  '));
  out.write(`${line}\n`);
}

interface Run {
  readonly command: readonly string[];
  readonly entry: JournalEntry;
  readonly timeoutMs: number;
}

async function runFor({ clock, env, out }: Session, { command, entry, timeoutMs }: Run): Promise<void> {
  const input = `${JSON.stringify(entry)}\n`;
  const { failure } = await runWithin(command, { clock, env: { ...env, ...variablesOf(entry) }, input, timeoutMs });
  if (failure !== undefined)
    out.complain(`${command[0]}: ${failure} (${entry.event} of ${entry.service}/${entry.name})`);
}

function variablesOf(entry: JournalEntry): CommandEnvironment {
  // Errors of requests, rules and tags change no status.
  const { before, after } =
    isReported(entry) || entry.kind === 'rules' || entry.kind === 'tags'
      ? { before: '', after: '' }
      : changeWords(entry);
  const values = {
    SERVICE: entry.service,
    INSTANCE: entry.kind === 'service' || entry.kind === 'rules' ? '' : entry.name,
    NODE: entry.node,
    STATUS: after,
    BEFORE: before,
    CAUSE: entry.cause,
    ACTOR: entry.actor,
    TIME: new Date(entry.atMs).toISOString(),
    COUNT: String(entry.count),
  };
  // A variable cannot have a zero byte, and a check may print one.
  const variables = Object.entries(values).map(([name, text]) => [`ROLLCALL_EVENT_${name}`, text.replaceAll('\0', '')]);
  return { ROLLCALL_EVENT: entry.event, ...Object.fromEntries(variables) };
}

/**
 * Holds back the beginning of an event until the rest is known, as the journal does: an instance whose lease has
 * expired may stay in the answers, and a new one has no result of its checks yet. So nobody is alarmed for nothing,
 * and everything else is passed on at once.
 */
export class DecidedEntries {
  readonly #clock: Pick<Clock, 'after'>;
  readonly #pass: (entries: readonly JournalEntry[]) => void;
  readonly #waiting = new PendingEntries();
  /** Later entries about these wait as well, so that they stay in order. */
  readonly #subjects = new Set<string>();

  constructor(clock: Pick<Clock, 'after'>, pass: (entries: readonly JournalEntry[]) => void) {
    this.#clock = clock;
    this.#pass = pass;
  }

  add(entries: readonly JournalEntry[]): void {
    const decided = entries.filter((entry) => {
      const subject = subjectOf(entry);
      if (!isUndecided(entry) && !this.#subjects.has(subject)) return true;
      if (this.#subjects.size === 0) this.#clock.after(decisionMs, () => this.#end());
      this.#subjects.add(subject);
      this.#waiting.add(entry);
      return false;
    });
    if (decided.length > 0) this.#pass(decided);
  }

  #end(): void {
    this.#subjects.clear();
    this.#pass(this.#waiting.take());
  }
}
