// Connects a machine's resolver to the DNS responder, and proves that this works and harms no other program.
// Otherwise it leaves the machine as it was. choice.ts decides what to change.

import type { Responder } from '../../common/config/forwarding-rules.ts';
import { formatHostPort, type HostPort } from '../../common/config/host-port.ts';
import type { Command } from '../../common/host/run-tool.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { lasting, lastingHarm, observe } from '../../network/bystanders/bystanders.ts';
import { scriptOf } from '../../network/virtual/setup-plan.ts';
import type { SessionEnvironment } from '../session.ts';
import { choose } from './choice.ts';
import { isBypassed } from './dnsmasq-choice.ts';
import type { Choice, Machine } from './machine.ts';
import {
  type Change,
  commandsOf,
  type Files,
  forwarderServers,
  isDone,
  isMarked,
  partNames,
  parts,
  reversed,
} from './parts.ts';

type LookUp = (name: string) => Promise<readonly string[]>;

export interface System {
  readonly isRoot: boolean;
  read(): Promise<Machine>;
  run(command: Command): Promise<unknown>;
  /** As every program does. */
  readonly lookUp: LookUp;
  askOverTcp(server: HostPort, name: string): Promise<readonly string[]>;
}

export interface Context extends Pick<SessionEnvironment, 'clock' | 'out' | 'random' | 'senses'> {
  readonly system: System;
  readonly isPrinted: boolean;
}

/** For a host that is still joining, and for a resolver that is still starting. */
const patienceMs = 15_000;
const tcpPatienceMs = 3_000;

/** Rejects with a message for the operator, which says in which state the machine is. */
export async function connectResolver(context: Context, responder: Responder): Promise<void> {
  const { isPrinted, out, senses, system } = context;
  const { addresses, domains } = responder;
  const [names, servers] = [domains.join(', '), addresses.map(formatHostPort).join(', ')];
  const machine = await system.read();
  const choice = choose(machine, responder);
  if ('refusal' in choice) throw new Error(`nothing was changed: ${choice.refusal}`);
  for (const warning of choice.warnings) out.complain(`Warning: ${warning}`);
  const change = { from: machine.files, to: choice.files };
  if (isPrinted) return out.write(scriptOf(commandsOf(change)));
  requireRoot(system);

  const silence = await lastingFault(context, domains, (name) => senses.ask(addresses, name));
  if (silence !== undefined) {
    const advice = 'start it and let it reach its cluster, or give this command its --dns-listen and --domain';
    throw new Error(`nothing was changed: the host does not answer at ${servers} (${silence}); ${advice}`);
  }
  const wanted = partNames.filter((name) => name in change.to).map((name) => parts[name]);
  const isInstalled = isDone(change) && wanted.every(({ unit }) => !unit || machine.enabled.includes(unit));
  const isWorking =
    isInstalled && !isBypassed(machine) && (await faultOf(context, domains, system.lookUp)) === undefined;
  if (!isWorking) {
    await install(context, change, { domains, resolver: choice.resolver });
    for (const { path } of wanted) {
      const isSaved = operatorsPaths(machine.files).includes(path);
      out.write(`wrote ${path}${isSaved ? `, and kept the earlier file as ${path}~` : ''}\n`);
    }
  }
  await warnOfTcp(context, { choice, machine, responder });
  const result = `${choice.resolver} forwards ${names} to ${servers}, and a lookup works\n`;
  out.write(isWorking ? `nothing to change: ${result}` : result);
}

/** Makes the change and proves it, or restores the earlier files and rejects. */
async function install(
  context: Context,
  change: Change,
  { domains, resolver }: { readonly domains: readonly string[]; readonly resolver: string },
): Promise<void> {
  const { system } = context;
  const before = await observe(context);
  const fault = await apply(system, change).then(() => lastingFault(context, domains, system.lookUp), messageOf);
  if (fault !== undefined)
    throw new Error(`${resolver} does not forward ${domains.join(', ')}: ${fault}; ${await restore(system, change)}`);
  const harm = await lastingHarm(context, before).catch(messageOf);
  if (harm !== undefined) throw new Error(`with the set-up, ${harm}; ${await restore(system, change)}`);
}

/** An answer that is too large for UDP needs TCP, from the program to the resolver and from there to the host. */
async function warnOfTcp(
  context: Context,
  { choice, machine, responder }: { readonly choice: Choice; readonly machine: Machine; readonly responder: Responder },
): Promise<void> {
  const { clock, out, system } = context;
  const { resolver, server: host } = choice;
  if (host === undefined) return;
  const lookUp: LookUp = (name) => system.askOverTcp({ host, port: 53 }, name);
  const fault = await lasting(clock, tcpPatienceMs, () => faultOf(context, responder.domains, lookUp));
  if (fault === undefined) return;
  const { port } = responder.addresses[0]!;
  const advice = machine.enforcesSelinux
    ? `SELinux lets it connect only to ports of DNS, so run "semanage port -a -t dns_port_t -p tcp ${port}"`
    : `let the firewall accept TCP to the ports 53 and ${port} on loopback`;
  const effect = 'no program finds a service with more than about 28 addresses or 6 SRV records';
  out.complain(`Warning: ${resolver} does not forward over TCP (${fault}), so ${effect}; ${advice}`);
}

export async function disconnectResolver({ isPrinted, out, system }: Context, files: Files): Promise<void> {
  const change = { from: files, to: {} };
  if (isPrinted) return out.write(scriptOf(commandsOf(change)));
  requireRoot(system);
  await apply(system, change);
  if (files.forwarder?.includes(forwarderServers[0]!))
    out.complain('Warning: restart the containers that have started since the set-up; they may still ask its dnsmasq');
  for (const path of operatorsPaths(files)) out.complain(`Warning: ${path} stays, because the set-up did not write it`);
  out.write("this machine's resolver has no set-up for Rollcall now\n");
}

function requireRoot({ isRoot }: System): void {
  if (!isRoot) throw new Error('nothing was changed: run it as root, or see the commands with --print');
}

function operatorsPaths(files: Files): string[] {
  return partNames.filter((name) => name in files && !isMarked(files[name])).map((name) => parts[name].path);
}

async function apply(system: System, change: Change): Promise<void> {
  for (const command of commandsOf(change)) await system.run(command);
}

/** Goes on after an error, because the change may have stopped anywhere. Resolves with the result, for people. */
async function restore(system: System, change: Change): Promise<string> {
  const errors: string[] = [];
  for (const command of commandsOf(reversed(change)))
    await system.run(command).catch((error: unknown) => errors.push(messageOf(error)));
  return errors.length === 0 ? 'the earlier settings are back' : `while restoring the earlier settings, ${errors[0]}`;
}

function lastingFault(context: Context, domains: readonly string[], lookUp: LookUp): Promise<string | undefined> {
  return lasting(context.clock, patienceMs, () => faultOf(context, domains, lookUp));
}

/** Looks up the name of a random loopback address in each domain. Undefined if all answers are right. */
async function faultOf({ random }: Context, domains: readonly string[], lookUp: LookUp): Promise<string | undefined> {
  for (const domain of domains) {
    const digits = (0x7f00_0000n + BigInt.asUintN(24, random.bits64())).toString(16);
    const name = `${digits}.addr.${domain}`;
    const found = await lookUp(name).catch(messageOf);
    if (typeof found === 'string') return found;
    if (!found.includes(Buffer.from(digits, 'hex').join('.'))) return `${name} has ${found.join(', ') || 'no address'}`;
  }
  return undefined;
}
