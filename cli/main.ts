// Runs one client verb: finds it after the global flags, reads its flags, creates a session, and
// turns a failure into a line on stderr and etcdctl's exit code.

import { withoutJoinTokens } from '../access/trust/join-token.ts';
import { readCredentials } from '../common/client/auth/read-credentials.ts';
import { discoverEndpoints } from '../common/client/endpoints/srv-endpoints.ts';
import type { Origin } from '../common/config/assignment.ts';
import { parseFlags } from '../common/config/flags.ts';
import { loadOptions } from '../common/config/load-options.ts';
import type { OptionTable } from '../common/config/option.ts';
import { givenValues, withoutLines, withoutValues } from '../common/config/rejected-values.ts';
import { printableLine, printableText } from '../common/printable-text.ts';
import { attempt } from '../common/runtime/attempt.ts';
import { StartError, UsageError } from '../common/runtime/role.ts';
import { type Arguments, withActionAlias } from './aliases.ts';
import { isEtcdctls, matching } from './command-names.ts';
import { ExitError, exitCodes, failureCode } from './exit-error.ts';
import { withProfile } from './profile.ts';
import { withMissingRole } from './role-advice.ts';
import { withPassword } from './secret-prompt.ts';
import { wrongUsage } from './service-arguments.ts';
import { createSession, type Session, type SessionEnvironment } from './session.ts';
import { type GlobalValues, globalOptions } from './settings/global-options.ts';
import { withHostSettings, withMachineSettings } from './settings/host-settings.ts';
import { machineAdvice, withOutageHint, withSettingsHint } from './settings/settings-hint.ts';
import { promptingOnStderr, withJsonOutput } from './terminal/json-output.ts';
import type { Output } from './terminal/output.ts';
import type { Verb } from './verb.ts';
import { loadVerb, loadVerbs, verbNames } from './verbs.ts';

/** These may run without end, so they end with their reader. `apply | head` must not stop halfway. */
const streamingVerbs = [
  'cluster-health',
  'elect',
  'get',
  'lease keep-alive',
  'lock',
  'make-mirror',
  'service resolve',
  'service traffic',
  'service watch',
  'watch',
];

/** Whether the word begins a verb. Unique abbreviations are accepted, as with etcdctl (`compact`). */
export function isVerb(word: string): boolean {
  return matching(verbNames, [word]).length > 0;
}

export function runVerb(argv: readonly string[], surroundings: SessionEnvironment): Promise<number> {
  return reported(argv, surroundings, (environment) => dispatch(argv, environment));
}

/** Runs a verb that is not in the table. `argv` has the words after its name. */
export function runUnlisted(verb: Verb, argv: readonly string[], surroundings: SessionEnvironment): Promise<number> {
  return reported(argv, surroundings, (environment) => run(verb, argv, environment));
}

async function reported(
  argv: readonly string[],
  surroundings: SessionEnvironment,
  act: (environment: SessionEnvironment) => Promise<number>,
): Promise<number> {
  const environment = { ...surroundings, out: safeOutput(surroundings.out) };
  try {
    return await act(environment);
  } catch (error) {
    const exitCode = exitCodeOf(error);
    if (exitCode === undefined) throw error;
    const isUsage = error instanceof UsageError || exitCode === wrongUsage || exitCode === exitCodes.badArgs;
    const shortened = isUsage ? withoutValues : withoutLines;
    environment.out.complain(`Error: ${shortened((error as Error).message, givenValues(argv, environment.env))}`);
    return failureCode(argv, exitCode);
  }
}

/**
 * Makes strings safe to print: terminals must not interpret what other users stored. Bytes (`get`,
 * `watch`) are written unchanged.
 */
function safeOutput(out: Output): Output {
  return {
    write: (chunk) => out.write(typeof chunk === 'string' ? printableText(chunk) : chunk),
    complain: (line) => out.complain(printableLine(withoutJoinTokens(line))),
    progress: (text) => out.progress(printableLine(text)),
    terminals: out.terminals,
    outliveReader: out.outliveReader,
  };
}

/**
 * Like etcdctl, exits with 1 for wrong flags and unreadable files; our own `service` verbs choose
 * their code with ExitError.
 */
function exitCodeOf(error: unknown): number | undefined {
  if (error instanceof ExitError) return error.exitCode;
  return error instanceof UsageError || error instanceof StartError ? exitCodes.error : undefined;
}

async function dispatch(argv: readonly string[], environment: SessionEnvironment): Promise<number> {
  const words = afterGlobalFlags(argv);
  const globalFlags = argv.slice(0, argv.length - words.length);
  const [word = '', ...remaining] = words;
  const [command, ...others] = new Set(matching(verbNames, [word]).map((name) => name.split(' ')[0]!));
  if (word === '' || command === undefined || others.length > 0) throw await unknownVerb(word, remaining);
  const rest = [...globalFlags, ...remaining];
  if (!verbNames.includes(command)) return dispatchGroup({ group: command, typed: word }, rest, environment);
  return (command === 'debug' ? runAnyway : run)(await loadVerb(command), rest, environment);
}

function afterGlobalFlags(argv: readonly string[]): readonly string[] {
  try {
    return parseFlags(globalOptions, argv, 'before-rest').positionals;
  } catch (error) {
    if (!(error instanceof UsageError) || !/unknown/.test(error.message)) throw error;
    throw new UsageError(`${error.message} (the flags of a command belong after its name)`, { cause: error });
  }
}

/**
 * The group's flags and the global ones may come before its verb: `endpoint --cluster -w table
 * status`.
 */
async function dispatchGroup(
  { group, typed }: Readonly<Record<'group' | 'typed', string>>,
  argv: readonly string[],
  environment: SessionEnvironment,
): Promise<number> {
  const parse = (verbs: readonly Verb[]) =>
    parseFlags(Object.assign({}, ...verbs.map(({ options }) => options), globalOptions), argv, 'before-rest');
  // Only a flag that is not global needs the whole group.
  const { positionals, wantsHelp } = attempt(() => parse([])) ?? parse(await loadVerbs(group));
  const [word, ...remaining] = positionals;
  if (word === undefined) {
    environment.out.write(await (await import('./verb-help.ts')).groupHelp(group));
    return 0;
  }
  const [name, ...others] = matching(verbNames, [group, word]);
  if (name === undefined || others.length > 0) throw await unknownVerb(`${typed} ${word}`, remaining);
  const leading = wantsHelp ? ['--help'] : argv.slice(0, argv.length - positionals.length);
  return run(await loadVerb(name), [...leading, ...remaining], environment);
}

/** If the settings end the verb before it begins, it runs without them, and so without a cluster. */
async function runAnyway(verb: Verb, argv: readonly string[], environment: SessionEnvironment): Promise<number> {
  let hasBegun = false;
  const begin: Verb['run'] = (invocation) => {
    hasBegun = true;
    return verb.run(invocation);
  };
  const offline = () => run({ ...verb, isOffline: true }, argv, environment, {});
  return run({ ...verb, run: begin }, argv, environment).catch((why) => (hasBegun ? Promise.reject(why) : offline()));
}

async function run(named: Verb, argv: readonly string[], environment: SessionEnvironment, env = environment.env) {
  const table: OptionTable = { ...named.options, ...globalOptions };
  const loaded = loadOptions(table, {
    argv,
    env,
    prefixes: [...(named.prefixes ?? []), 'ROLLCALL_', 'ETCDCTL_'],
    positionals: 'mixed',
    // The environment may contain variables of the roles; they are not mistakes here.
    foreign: () => true,
  });
  if (loaded.wantsHelp) {
    environment.out.write((await import('./verb-help.ts')).verbHelp(named));
    return 0;
  }
  const { positionals: args, afterDashes, origins, trailingFlag, values } = loaded;
  const [verb, invocation] = await withActionAlias(named, { args, afterDashes, trailingFlag, values, given: origins });
  if (!streamingVerbs.includes(verb.name)) environment.out.outliveReader?.();
  const format = origins.get('write-out');
  const isJson = values.writeOut === 'json' && !(format?.kind === 'environment' && format.name === 'ETCDCTL_WRITE_OUT');
  const runWith = (out: Output): Promise<number> => runInSession(verb, invocation, origins, { ...environment, out });
  return isJson && !isEtcdctls(verb.name)
    ? withJsonOutput(verb.name, environment.out, runWith)
    : runWith(environment.out);
}

async function runInSession(
  verb: Verb,
  invocation: Arguments,
  origins: ReadonlyMap<string, Origin>,
  environment: SessionEnvironment,
): Promise<number> {
  const values = invocation.values as unknown as GlobalValues;
  if (verb.isOffline) {
    const session = createSession(environment, {
      global: values,
      endpoints: [],
      credentials: undefined,
      problem: 'the settings cannot be used; "rollcall status" says why',
    });
    return verb.run({ ...invocation, session, advice: {} });
  }
  const { findMachine = () => undefined, input, out, readFile } = environment;
  const saved = withProfile(values, origins, environment);
  const host = saved ?? withMachineSettings(withHostSettings(values, origins, readFile), origins, findMachine);
  const { global } = host;
  if (verb.name === 'doctor')
    for (const warning of host.warnings ?? []) environment.out.complain(`Warning: ${warning}`);
  const endpoints = await discoverEndpoints(global, {
    lookupSrv: environment.lookupSrv,
    complain: environment.out.complain,
  });
  // The prompt for a saved user must not end up in the file of `rollcall get … > FILE`.
  const terminal = { input, out: saved?.used.has('user') ? promptingOnStderr(out) : out };
  const credentials = readCredentials(await withPassword(global, terminal));
  const session = createSession(environment, {
    global,
    endpoints,
    credentials,
    problem: host.problem,
    usesRegistry: verb.usesRegistry === true,
  });
  const given = origins.get('endpoints') ?? origins.get('discovery-srv');
  const settings = { host, endpoints: given, isAnonymous: credentials === undefined };
  const runIn = async (session: Session): Promise<number> =>
    verb.run({ ...invocation, session, advice: machineAdvice(settings) });
  const explained = (error: unknown): unknown => withSettingsHint(error, settings);
  const onlyReads = verb.onlyReads?.(invocation) === true;
  const isAboutKeys = verb.name.startsWith('kv ');
  try {
    if (onlyReads || isAboutKeys) {
      const { readAnyWay } = await import('./agent-reads.ts');
      return await readAnyWay({ environment, explained, given: origins, host, isAboutKeys, run: runIn, session });
    }
    return await runIn(session).catch((error: unknown) => Promise.reject(explained(error)));
  } catch (error) {
    throw isEtcdctls(verb.name)
      ? error
      : withMissingRole(withOutageHint(error), [verb.name, ...invocation.args].join(' '), onlyReads);
  } finally {
    await session.close();
  }
}

async function unknownVerb(words: string, rest: readonly string[]): Promise<UsageError> {
  return (await import('./command-hints.ts')).unknownCommand(words, rest, verbNames);
}
