// `rollcall guard`: the one process that may change the firewall, and the commands that open and close a
// machine. They need neither the cluster nor a running guard.

import { resolve } from 'node:path';
import { loadOptions } from '../common/config/load-options.ts';
import { defineOptions, type OptionValues } from '../common/config/option.ts';
import { flagsHelp } from '../common/config/option-text.ts';
import { requireSs } from '../common/linux/connections.ts';
import { stderrLogger } from '../common/log-lines.ts';
import { messageOf } from '../common/runtime/error-text.ts';
import { type RunningRole, StartError, UsageError } from '../common/runtime/role.ts';
import type { TaskEnvironment } from '../common/runtime/tasks/task.ts';
import { userIdOf } from '../network/intentions/accounts.ts';
import { effectivePlan, Guard } from '../network/intentions/guard/guard.ts';
import { GuardFiles, readSshPorts } from '../network/intentions/guard/guard-files.ts';
import { isServed, serveHost } from '../network/intentions/guard/host-port.ts';
import { ensureRuleset, hasRuleset } from '../network/intentions/guard/kernel-table.ts';
import { closeDenied } from '../network/intentions/guard/open-connections.ts';
import { portsOf, rulesetOf } from '../network/intentions/guard/ruleset.ts';
import { defaultGuardSocket, emptyPlan, type Plan } from '../network/intentions/plan.ts';
import { checkPrivilege } from '../network/nft/nft.ts';
import { guardSummary } from './help.ts';
import type { RunContext } from './process-shell.ts';
import { supervise } from './supervise.ts';

const text = { kind: 'string', section: 'Guard' } as const;
const options = defineOptions({
  'data-dir': { ...text, default: '/var/lib/rollcall-guard', placeholder: 'DIR', help: 'directory for the last plan' },
  socket: {
    ...text,
    default: defaultGuardSocket,
    placeholder: 'PATH',
    help: 'where the host sends its plan; give it a directory of its own',
  },
  'host-user': {
    ...text,
    default: '',
    defaultText: 'rollcall, or else the user who ran sudo',
    placeholder: 'USER',
    help: 'the user of the host, who alone may send a plan besides root',
  },
});

type Values = OptionValues<typeof options>;

const help = `rollcall guard - ${guardSummary}

Usage: rollcall guard [flags]          runs until it is stopped; the kernel then keeps the last plan
       rollcall guard open [flags]     admits everybody on this machine, also after a reboot
       rollcall guard close [flags]    applies the intentions again
       rollcall guard status [flags]   shows what this machine guards

${flagsHelp(options)}
`;

const commands = { open, close, status } as const;

export async function runGuard(argv: readonly string[], { clock, random, shell }: RunContext): Promise<number> {
  const loaded = loadOptions(options, { argv, env: shell.env, prefixes: ['ROLLCALL_GUARD_'], positionals: 'mixed' });
  if (loaded.wantsHelp) return shell.print(help);
  const word = loaded.positionals.join(' ');
  if (word !== '' && !Object.hasOwn(commands, word))
    throw new UsageError(`expected open, close or status, got "${word}"`);
  const { dataDir, hostUser, socket } = loaded.values;
  const values = {
    dataDir: resolve(dataDir),
    socket: resolve(socket),
    hostUser,
  };
  const log = stderrLogger(clock);
  for (const warning of loaded.warnings) log.warn(warning);
  // The host must be able to enter the directory of the socket, and nobody else to connect.
  process.umask(0o022);
  await checkPrivilege('the guard').catch(fail);
  if (word !== '') return shell.print(`${await commands[word as keyof typeof commands](values).catch(fail)}\n`);
  return supervise({
    start: () => start(values, shell.env.SUDO_UID, { clock, log, random }).catch(fail),
    announce: ({ addresses }) => shell.print(`ready: ${addresses.join(', ')}\n`),
    shell,
    log,
    clock,
  });
}

function fail(error: unknown): never {
  throw error instanceof UsageError ? error : new StartError(messageOf(error), { cause: error });
}

async function start(values: Values, sudoUser: string | undefined, environment: TaskEnvironment): Promise<RunningRole> {
  const { hostUser, socket: path } = values;
  await requireSs();
  const user = hostUser
    ? await userIdOf(hostUser)
    : ((await userIdOf('rollcall')) ?? Number(sudoUser ?? process.getuid!()));
  if (user === undefined) throw new UsageError(`--host-user: this machine has no user "${hostUser}"`);
  if (await isServed(path)) throw new Error(`another guard listens on ${path}`);
  const guard = await Guard.start(environment, new GuardFiles(values));
  const closePort = await serveHost(guard, { path, user }).catch(async (error: unknown) => {
    await guard.stop();
    throw error;
  });
  const stop = (): Promise<void> => {
    closePort();
    return guard.stop();
  };
  return { addresses: [`guard ${path}`], failed: new Promise(() => {}), stop };
}

/** Neither a full disk nor a damaged plan may keep an operator from this. */
async function open(values: Values): Promise<string> {
  const files = new GuardFiles(values);
  const failure = await files.setOpen(true).then(() => '', messageOf);
  const [saved] = await Promise.allSettled([files.readPlan()]);
  const plan = saved.status === 'fulfilled' ? saved.value : undefined;
  await ensureRuleset(rulesetOf(effectivePlan(plan, { isOpen: true, sshPorts: [] })!));
  if (failure === '') return 'This machine is open: no intention applies here until "rollcall guard close".';
  throw new Error(
    `this machine is open, but only ${files.isOpen ? 'until a reboot' : 'while no guard runs'}: ${failure}`,
  );
}

async function close(values: Values): Promise<string> {
  const files = new GuardFiles(values);
  const plan = await savedPlan(files);
  await files.setOpen(false);
  if (plan !== undefined) await ensureRuleset(rulesetOf(plan));
  const { limitation } = await closeDenied(plan ?? emptyPlan);
  return `${await status(values)}${limitation === undefined ? '' : `\nWarning: the guard ${limitation}.`}`;
}

async function status(values: Values): Promise<string> {
  const files = new GuardFiles(values);
  const state = (await isServed(values.socket)) ? 'The guard runs.' : 'The guard does not run.';
  if (files.isOpen) return `${state} This machine is open: no intention applies here.`;
  const plan = await savedPlan(files);
  if (plan === undefined) return `${state} No host has sent it a plan; that needs a host which has joined its cluster.`;
  const lines = [false, true].flatMap((isRemote) =>
    [true, false].flatMap((isEnforced) => {
      const ports = portsOf(plan.doors.filter((door) => door.isRemote === isRemote && door.isEnforced === isEnforced));
      const what = `${isEnforced ? 'enforced' : 'logged'} ports of ${isRemote ? 'other machines' : 'this machine'}`;
      return ports.length === 0 ? [] : `  ${what}: ${ports.sort((a, b) => a - b).join(', ')}`;
    }),
  );
  if (lines.length === 0) return `${state} No intention concerns this machine.`;
  const lacks = 'LACKS the last plan. If the guard is older than this command, restart it.';
  return [`${state} The kernel ${(await hasRuleset(rulesetOf(plan))) ? 'has the last plan.' : lacks}`, ...lines].join(
    '\n',
  );
}

async function savedPlan(files: GuardFiles): Promise<Plan | undefined> {
  return effectivePlan(await files.readPlan(), { isOpen: false, sshPorts: await readSshPorts() });
}
