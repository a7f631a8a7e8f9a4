// `virtual setup`: checks that a range and its interfaces fit this machine, and only then changes it.

import { type Command, runTool } from '../../common/host/run-tool.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { lastingHarm, observe } from '../../network/bystanders/bystanders.ts';
import { checkScript, readNftVersion } from '../../network/nft/nft.ts';
import {
  aliasOf,
  describedSetup,
  type IpRoute,
  isNamedBy,
  overlapsOf,
  overlapText,
  type Setup,
} from '../../network/virtual/machine-setup.ts';
import { hasBridge, ledgerDirectories, readLinks, readRoutes } from '../../network/virtual/network-tools.ts';
import { parseRange, rangeRisk, secondAddressRisk, type VirtualRange } from '../../network/virtual/range.ts';
import { rulesetOf } from '../../network/virtual/ruleset.ts';
import {
  guardedPort,
  type PlanOptions,
  privilegedPort,
  scriptOf,
  setupCommands,
  undoCommands,
} from '../../network/virtual/setup-plan.ts';
import { restoreTranslations } from '../../network/virtual/translations.ts';
import { quoted } from '../../registry/records/names/dns-label.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import { usageError } from '../service-arguments.ts';
import type { Session } from '../session.ts';
import { defineVerb, flag, listFlag, textFlag, type Verb } from '../verb.ts';

/** The user of the package's unit. */
const packageUser = 'rollcall';
/** The alias of an interface has 255 characters. */
const aliasCharsMax = 255;
const basicWarning =
  'Warning: this nft or kernel lacks some rules, so a name without an instance accepts connections and resets them, ' +
  'and quiet connections hang after "conntrack -F"';

interface Wishes {
  readonly range: string;
  readonly interface: readonly string[];
  readonly hostUser: string;
  readonly print: boolean;
}

export const virtualSetup: Verb = {
  ...defineVerb({
    name: 'virtual setup',
    usage: '--range RANGE [flags]',
    summary: 'prepares this machine for virtual addresses; needs root',
    details:
      'Adds the bridge rollcall-v with a route, and the nftables table rollcall. They last until a reboot; the unit\n' +
      'rollcall-virtual makes them again. It can be repeated, and then replaces the earlier settings.\n' +
      'Without the unit, "rollcall virtual maintain" restores the table after each reload of the firewall.\n' +
      'The variables ROLLCALL_VIRTUAL_RANGE and ROLLCALL_VIRTUAL_INTERFACES count where a flag is missing.',
    options: {
      range: textFlag('', 'RANGE', 'IPv4 addresses that nothing else on your network uses, such as 198.18.0.0/16'),
      interface: listFlag('NAME,…', 'also serve the containers behind these interfaces: docker0, br-*'),
      'host-user': textFlag(
        '',
        'USER',
        'let this user run the host without CAP_NET_BIND_SERVICE; default: the caller of sudo',
      ),
      print: flag('print the commands as a shell script, and change nothing'),
      undo: flag('remove everything that the set-up has added'),
    },
    async run({ args, session, values }) {
      if (args.length > 0) throw usageError('virtual setup takes no arguments; give the range with --range');
      await (values.undo ? undo(session, values.print) : setUp(session, values)).catch((error: unknown) => {
        if (error instanceof ExitError) throw error;
        const advice = /not permitted|permission denied/i.test(messageOf(error)) ? '; run it as root' : '';
        throw new ExitError(exitCodes.error, messageOf(error) + advice);
      });
      return 0;
    },
  }),
  isOffline: true,
};

async function setUp(session: Session, wishes: Wishes): Promise<void> {
  const { env, out, random } = session;
  const range = rangeOf(wishes.range || env.ROLLCALL_HOST_VIRTUAL_RANGE || env.ROLLCALL_VIRTUAL_RANGE);
  const listed =
    wishes.interface.length > 0 ? wishes.interface : (env.ROLLCALL_VIRTUAL_INTERFACES?.split(/[, ]/) ?? []);
  const interfaces = [...new Set(listed.filter((name) => name !== ''))];
  const nftVersion = wishes.print ? '' : await readNftVersion();
  const [links, routes] = [await readLinks(), await readRoutes()];
  const overlaps = overlapsOf(range, links, routes);
  if (overlaps.length > 0) throw usageError(overlapText(range, overlaps));
  for (const name of interfaces) checkInterface(name, routes);
  const hostUser = wishes.hostUser || env.SUDO_USER || 'root';
  const [user, packaged] = [await userId(hostUser), await userId(packageUser)];
  if (user === undefined) throw usageError(`--host-user: there is no user ${quoted(hostUser)}`);
  const owners = [...new Set([0, packaged ?? 0, user])];
  const isPrivileged = user === 0 || (wishes.hostUser === '' && user === packaged);
  // A script may run on another machine.
  const before = wishes.print ? undefined : describedSetup(links);
  const id = before?.id ?? random.bits64().toString(16);
  const wanted = isPrivileged ? { port: privilegedPort, users: [] } : { port: guardedPort, users: owners };
  // A host may be listening, so only the flag changes the port.
  const { port, users } = (wishes.hostUser === '' && before) || wanted;
  const setup: Setup = { id, range, interfaces, port, users };
  if (aliasOf(setup).length > aliasCharsMax)
    throw usageError('--interface: too many names; use a pattern such as br-*');
  const isBasic = !wishes.print && (await needsBasicRules(setup));
  const plan = { before, owners, isBasic, nftVersion, hasBridge: !wishes.print && hasBridge() };
  for (const risk of [rangeRisk(range), secondAddressRisk(range)])
    if (risk !== undefined) out.complain(`Warning: ${risk}`);
  if (wishes.print) return out.write(scriptOf(setupCommands(setup, plan)));
  await install(session, setup, plan);
  if (!isBasic)
    await restoreTranslations(setup, nftVersion).catch((error: unknown) =>
      out.complain(`Warning: open connections would not outlast a flush: ${messageOf(error)}`),
    );
  out.write(
    `${range} is ready for virtual addresses${interfaces.length > 0 ? `, also behind ${interfaces.join(', ')}` : ''}\n`,
  );
  const who =
    users.length === 0
      ? 'with CAP_NET_BIND_SERVICE, which the unit rollcall-host has'
      : `as the user with the id ${users.join(' or ')}`;
  out.write(`next, run "rollcall host --virtual-range ${range}" ${who}\n`);
  if (isBasic) out.complain(basicWarning);
  if (before !== undefined && before.port !== port)
    out.complain('Warning: the port has changed; restart the host if it runs');
  for (const name of interfaces) {
    if (!links.some((link) => isNamedBy(name, link.name))) out.complain(`Warning: there is no interface ${name} yet`);
  }
}

/** A new range may hide something that other programs use, such as a name server. The earlier state then comes back. */
async function install(session: Session, setup: Setup, plan: PlanOptions): Promise<void> {
  const { before } = plan;
  const seen = String(before?.range) === String(setup.range) ? undefined : await observe(session);
  await runAll(setupCommands(setup, plan)).catch(async (error: unknown) => {
    if (before === undefined) await runAll(await undoing(setup)).catch(() => {}); // the first error says more
    throw error;
  });
  const harm = seen && (await lastingHarm(session, seen));
  if (harm === undefined) return;
  await runAll(before ? setupCommands(before, { ...plan, before: setup, hasBridge: true }) : await undoing(setup));
  throw new Error(`with the range ${setup.range}, ${harm}; the earlier settings are back, so choose another range`);
}

/** Rejects if the machine takes not even those. */
async function needsBasicRules(setup: Setup): Promise<boolean> {
  const check = async (isBasic: boolean): Promise<boolean> => {
    await checkScript(rulesetOf(setup, { isBasic }).script);
    return isBasic;
  };
  return check(false).catch(() => check(true));
}

async function undo({ out }: Session, isPrinted: boolean): Promise<void> {
  const commands = await undoing(describedSetup(await readLinks()));
  if (isPrinted) return out.write(scriptOf(commands));
  await runAll(commands);
  out.write('this machine has no set-up for virtual addresses now\n');
}

async function undoing(setup: Setup | undefined): Promise<Command[]> {
  const ledgers = setup === undefined ? [] : await ledgerDirectories(setup);
  return undoCommands({ hasBridge: hasBridge(), ledgers });
}

async function runAll(commands: readonly Command[]): Promise<void> {
  for (const command of commands) await runTool(command);
}

function rangeOf(text: string | undefined): VirtualRange {
  // Any default could collide with a real network.
  if (!text) throw usageError('virtual setup needs --range, such as --range 198.18.0.0/16');
  const range = parseRange(text);
  if (typeof range === 'string') throw usageError(`--range: ${range}`);
  return range;
}

function checkInterface(name: string, routes: readonly IpRoute[]): void {
  if (!/^(?=.{1,15}$)[\w.@-]+\*?$/.test(name))
    throw usageError(`--interface: ${quoted(name)} is not the name of an interface`);
  const uplink = routes.find(({ destination, device = '' }) => destination === 'default' && isNamedBy(name, device));
  if (uplink === undefined) return;
  throw usageError(`--interface: ${uplink.device} has the default route, so it would admit other machines`);
}

async function userId(name: string): Promise<number | undefined> {
  if (/^\d{1,9}$/.test(name)) return Number(name);
  return runTool({ argv: ['id', '-u', '--', name] }).then(Number, () => undefined);
}
