// `watch`: prints events as they arrive, or runs a command for each. With `-i`, it reads `watch`
// and `progress` lines from standard input. It ends only when the server ends the watch, or on a
// signal.

import { loadOptions } from '../../common/config/load-options.ts';
import type { OptionValues } from '../../common/config/option.ts';
import { UsageError } from '../../common/runtime/role.ts';
import type { WatchResponse } from '../../common/wire/api/generated/messages.ts';
import { argify } from '../etcd/argify.ts';
import { keyRange } from '../etcd/key-range.ts';
import { createWatchStream, type WatchStream } from '../etcd/watch-stream.ts';
import { badArgs, ExitError, exitCodes } from '../exit-error.ts';
import { goQuote } from '../format/go-quote.ts';
import { eventName } from '../printers/names.ts';
import type { Session } from '../session.ts';
import { type CommandEnvironment, runCommand } from '../terminal/child-command.ts';
import { createLineReader } from '../terminal/line-reader.ts';
import { defineVerb, flag, integerFlag } from '../verb.ts';

/**
 * Responses that wait for their commands; beyond this limit, the command is too slow and the watch
 * ends.
 */
const waitingResponsesMax = 10_000;

const watchOptions = {
  interactive: { kind: 'boolean', default: false, short: 'i', section: 'Flags', help: 'read watches from stdin' },
  prefix: flag('all keys that begin with the key'),
  rev: integerFlag('first revision to show; 0 means from now on'),
  'prev-kv': flag('also print the key and value before each event'),
  'progress-notify': flag('print the revision periodically while there are no events'),
} as const;

type WatchValues = OptionValues<typeof watchOptions>;

export const watch = defineVerb({
  name: 'watch',
  usage: '[flags] [KEY [RANGE_END]] [-- COMMAND ARGS…]',
  summary: 'watches keys, printing events or running a command for each',
  details: [
    'A COMMAND gets each event in ETCD_WATCH_REVISION, _EVENT_TYPE, _KEY and _VALUE. KEY and RANGE_END can also be set in',
    'ETCDCTL_WATCH_KEY and ETCDCTL_WATCH_RANGE_END. With -i, lines of standard input are `watch …` and `progress`.',
  ].join('\n'),
  options: watchOptions,
  async run({ args, afterDashes, values, session }) {
    const environment = watchEnvironment(session.env);
    const { clock, random } = session;
    const onUnreachable = ({ message }: Error): void =>
      session.out.complain(`Warning: the watch has not begun, and keeps trying: ${message}`);
    using stream = createWatchStream({ service: session.client, clock, random, onUnreachable });
    if (values.interactive) return await interactive(stream, session);
    const end = await watchUntilEnd(stream, session, watchArguments(args, afterDashes, environment), values);
    session.out.complain(end.complaint);
    return end.exitCode;
  },
});

interface WatchEnd {
  readonly complaint: string;
  readonly exitCode: number;
}

/** Resolves with what ends the watch: a failed event command, or a cancellation by the server. */
function watchUntilEnd(
  stream: WatchStream,
  session: Session,
  { range, command }: WatchArguments,
  values: WatchValues,
): Promise<WatchEnd> {
  if (range.length === 2 && values.prefix) throw badArgs('`range_end` and `--prefix` are mutually exclusive');
  return new Promise((resolve) => {
    let waiting = 0;
    let work = Promise.resolve();
    const fail = (complaint: string): void => resolve({ complaint, exitCode: exitCodes.error });
    const handle = async (response: WatchResponse): Promise<void> => {
      waiting--;
      show(session, response);
      if (command.length > 0) await runForEvents(command, response, session.env);
    };
    stream.add(
      {
        ...keyRange(range, { prefix: values.prefix, fromKey: false }),
        startRevision: Math.max(0, values.rev),
        prevKv: values.prevKv,
        progressNotify: values.progressNotify,
      },
      {
        response(response) {
          waiting++;
          if (waiting > waitingResponsesMax) return fail('the command is too slow for the events');
          work = work.then(() => handle(response)).catch((error: Error) => fail(error.message));
        },
        ended(reason) {
          work = work.then(() => {
            session.out.complain(`watch was canceled (${reason})`);
            resolve({ complaint: 'Error: watch is canceled by the server', exitCode: exitCodes.interrupted });
          });
        },
      },
    );
  });
}

function show(session: Session, response: WatchResponse): void {
  const isProgress = response.events.length === 0 && !response.canceled && response.compactRevision === 0;
  if (isProgress) session.out.write(`progress notify: ${response.header?.revision ?? 0}\n`);
  session.printer.watch(response);
}

async function interactive(stream: WatchStream, session: Session): Promise<number> {
  const lines = createLineReader(session.input);
  const environment = watchEnvironment(session.env);
  for (;;) {
    const line = await lines.next();
    if (line === undefined) throw new ExitError(exitCodes.invalidInput, 'error reading watch request line: EOF');
    const [word, ...argv] = argify(line);
    if (word === undefined) {
      session.out.complain(`Invalid command: ${line} (watch and progress supported)`);
    } else if (word === 'progress') {
      stream.requestProgress();
    } else if (word !== 'watch') {
      session.out.complain(`Invalid command ${line} (only support watch)`);
    } else if (argv.length === 0 && environment.key === '') {
      session.out.complain(`Invalid command ${line} (command type or key is not provided)`);
    } else {
      const loaded = parseLine(argv);
      const target = watchArguments(loaded.positionals, loaded.afterDashes, environment);
      void watchUntilEnd(stream, session, target, loaded.values).then(endOne(session));
    }
  }
}

/** One of several watches has ended: reports a failed command and continues the session. */
function endOne(session: Session): (end: WatchEnd) => void {
  return ({ complaint, exitCode }) => {
    if (exitCode !== exitCodes.interrupted) session.out.complain(complaint);
  };
}

function parseLine(argv: readonly string[]) {
  try {
    return loadOptions(watchOptions, { argv, env: {}, prefixes: [], positionals: 'mixed' });
  } catch (error) {
    if (error instanceof UsageError) throw badArgs(error.message);
    throw error;
  }
}

/**
 * The command after `watch … --`: runs once for each event, one after the other, with the event in ETCD_WATCH_*
 * variables, whose values are quoted as in Go, like etcdctl's. Resolves once the command has run for every event;
 * rejects with etcdctl's message if one run fails.
 */
async function runForEvents(
  command: readonly string[],
  { header, events }: WatchResponse,
  env: CommandEnvironment,
): Promise<void> {
  for (const { type, kv } of events) {
    const { failure } = await runCommand(command, {
      ...env,
      ETCD_WATCH_REVISION: String(header?.revision ?? 0),
      ETCD_WATCH_EVENT_TYPE: goQuote(eventName(type)),
      ETCD_WATCH_KEY: goQuote(kv?.key ?? ''),
      ETCD_WATCH_VALUE: goQuote(kv?.value ?? ''),
    });
    if (failure !== undefined) {
      throw new Error(`command [${command.map((word) => goQuote(word)).join(' ')}] error (${failure})`);
    }
  }
}

interface WatchArguments {
  /** KEY and optionally RANGE_END. */
  readonly range: readonly string[];
  /** Empty if there is no command. */
  readonly command: readonly string[];
}

interface WatchEnvironment {
  readonly key: string;
  readonly rangeEnd: string;
}

function watchEnvironment(env: Readonly<Record<string, string | undefined>>): WatchEnvironment {
  const variables = (name: string): string => env[`ROLLCALL_${name}`] ?? env[`ETCDCTL_${name}`] ?? '';
  const key = variables('WATCH_KEY');
  const rangeEnd = variables('WATCH_RANGE_END');
  if (key === '' && rangeEnd !== '') {
    throw badArgs(`ETCDCTL_WATCH_KEY is empty but got ETCDCTL_WATCH_RANGE_END=${JSON.stringify(rangeEnd)}`);
  }
  return { key, rangeEnd };
}

/**
 * What `watch` watches: KEY [RANGE_END] from the arguments or from ETCDCTL_WATCH_KEY and ETCDCTL_WATCH_RANGE_END, and
 * the command after `--` that runs for each event. The same rules apply to the command line and to the lines of an
 * interactive session.
 */
function watchArguments(
  args: readonly string[],
  afterDashes: readonly string[] | undefined,
  environment: WatchEnvironment,
): WatchArguments {
  const command = afterDashes ?? [];
  if (afterDashes !== undefined && command.length === 0) {
    throw badArgs('bad number of arguments (found separator --, but no commands)');
  }
  const given = args.slice(0, args.length - command.length);
  if (given.length > 0 && environment.key !== '') {
    throw badArgs('bad number of arguments (found conflicting environment key)');
  }
  const fromEnvironment = [environment.key, environment.rangeEnd].filter((word) => word !== '');
  const range = given.length > 0 ? given : fromEnvironment;
  if (range.length === 0 || range.length > 2) throw badArgs('bad number of arguments');
  return { range, command };
}
