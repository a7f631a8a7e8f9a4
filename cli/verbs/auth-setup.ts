// `auth setup`: users and roles for hosts, agents, DNS responders, proxies and readers, each
// limited to its part of the registry (access/etcd-roles/wanted-access.ts).

import { join } from 'node:path';
import { type AccessStep, type ExistingAccess, planAccess } from '../../access/etcd-roles/access-plan.ts';
import { takeStep } from '../../access/etcd-roles/change-access.ts';
import { lackingGrants } from '../../access/etcd-roles/complete-roles.ts';
import {
  type AgentServices,
  agentAccess,
  agentUser,
  combinedAccess,
  coreUser,
  keeperAccess,
  keeperRole,
  rootName,
  sharedAccess,
  type WantedAccess,
} from '../../access/etcd-roles/wanted-access.ts';
import { noteGrant } from '../../access/join/note-grant.ts';
import { eachKey } from '../../common/client/pages.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { printableLine } from '../../common/printable-text.ts';
import { newSecret } from '../../common/runtime/random.ts';
import type * as m from '../../common/wire/api/generated/messages.ts';
import { foreignLayoutsOf } from '../../registry/catalog/foreign-options.ts';
import type { SharedPermissions } from '../../registry/records/access/join-records.ts';
import { defaultPrefix } from '../../registry/records/declaration.ts';
import { nodeOfSlot } from '../../registry/records/layouts/instance-slot.ts';
import { parseKey } from '../../registry/records/layouts/key-layout.ts';
import { isSyncNode, nodeNameProblem } from '../../registry/records/names/node-name.ts';
import { askCluster } from '../cluster-call.ts';
import { badArgs, ExitError, exitCodes, orExit } from '../exit-error.ts';
import { joinStore } from '../join/cluster-records.ts';
import { pagesOf } from '../reads/registry-read.ts';
import type { Session } from '../session.ts';
import { othersCanRead, textOfFile, writeSecretFile } from '../settings/secret-files.ts';
import type { Output } from '../terminal/output.ts';
import { defineVerb, flag, textFlag } from '../verb.ts';

const names = { kind: 'list', default: '', repeatable: true, placeholder: 'NAME,…', section: 'Flags' } as const;

export const authSetup = defineVerb({
  name: 'auth setup',
  usage: '[flags]',
  summary: 'creates users for hosts, agents, DNS responders, proxies and readers, with the least rights',
  details:
    'An agent may only write the instances of its own host, and only of the services that its role names. By\n' +
    'default, these are the agents and services that are registered now. With --agent, the command creates or\n' +
    'extends the role of one host. It never takes rights away, and it can be repeated.\n' +
    '"rollcall host" uses the user of its agent, which may not become the keeper of the registry. So a cluster of\n' +
    'only hosts needs --keeper for a few of them. Choose well-guarded ones: the keeper can answer for any service.\n' +
    "Consul's key-value store is one for all hosts, so agents may use it only with --kv.\n" +
    'Every agent reads the ACLs and the prepared queries. It may change them only with --acl and --queries.',
  options: {
    agent: { ...names, help: 'only these agents, by the names of their nodes' },
    services: { ...names, help: 'what the agents of --agent may register, besides their present services' },
    'external-nodes': {
      ...names,
      help: 'let --agent register --services on these hosts, which have no agent, and not on its own',
    },
    keeper: { ...names, help: 'let these hosts become the keeper of the registry, by the names of their nodes' },
    kv: flag("let the agents use Consul's key-value store, with its locks and sessions, and fire events"),
    acl: flag('let the agents of --agent change the ACLs'),
    queries: flag('let the agents or syncs of --agent change prepared queries'),
    dir: textFlag('credentials', 'DIR', 'directory for the passwords of new users, one file for each'),
    'dry-run': flag('only print what would be done'),
  },
  async run({ args, values, session }) {
    if (args.length > 0) throw badArgs('auth setup takes no arguments');
    const { steps, lacksKeeper } = await planFor(session, values);
    // The agents of --external-nodes get no right to these services on their own hosts.
    const services = values.externalNodes.length > 0 ? [] : values.services.map((name) => name.replaceAll('/', '-'));
    for (const node of values.dryRun ? [] : values.agent)
      await orExit(noteGrant(joinStore(session), node, { ...values, services }));
    if (steps.length === 0) session.out.write('Nothing to do: all users and roles exist.\n');
    else if (values.dryRun) session.out.write('This would be done:\n');
    for (const step of steps) {
      await carryOut(session, step, values);
      // Anybody may have registered a service with control characters in its name.
      session.out.write(`${printableLine(describe(step, values.dir))}\n`);
    }
    if (lacksKeeper) session.out.write(keeperAdvice);
    if (!values.dryRun && steps.some((step) => step.kind === 'add user' && step.user === rootName)) {
      session.out.write(nextSteps);
    }
    return 0;
  },
});

const keeperAdvice = `
No registered host may become the keeper of the registry. Without a keeper there is no journal, and
instances of unreachable hosts are dropped. Unless a separate "rollcall dns" or "rollcall proxy" runs,
name a few hosts: rollcall auth setup --keeper NODE,NODE,NODE
`;

const nextSteps = `
Next:
1. Start each part with --user NAME --password-file FILE. This works before authentication is on.
   The user of "rollcall host" is rollcall-agent-NODE.
2. Give backups a user with the role root, or they fail after the next step. With the package,
   set ROLLCALL_USER and ROLLCALL_PASSWORD_FILE in /etc/rollcall/rollcall-backup.env; the user
   rollcall-server must be able to read that password file.
3. Turn it on: rollcall auth enable
`;

interface Chosen extends SharedPermissions {
  readonly agent: readonly string[];
  readonly services: readonly string[];
  readonly externalNodes: readonly string[];
  readonly keeper: readonly string[];
}

interface Plan {
  readonly steps: readonly AccessStep[];
  /** The plan is for all hosts, and none of them may become the keeper afterwards. */
  readonly lacksKeeper: boolean;
}

function check({ acl, agent, externalNodes, keeper, queries, services }: Chosen): void {
  if (agent.length === 0 && services.length > 0) throw badArgs('--services needs --agent');
  if (agent.length === 0 && externalNodes.length > 0) throw badArgs('--external-nodes needs --agent');
  if (agent.length === 0 && acl) throw badArgs('--acl needs --agent');
  if (agent.length === 0 && queries) throw badArgs('--queries needs --agent');
  if (acl && agent.some(isSyncNode)) throw badArgs('--acl: a sync may not change the ACLs');
  const named = { '--agent': agent, '--external-nodes': externalNodes, '--keeper': keeper };
  for (const [option, nodes] of Object.entries(named)) {
    const problem = nodes.map((node) => nodeNameProblem('name', node)).find((text) => text !== undefined);
    if (problem !== undefined) throw badArgs(`${option}: ${problem}`);
  }
}

async function planFor(session: Session, chosen: Chosen): Promise<Plan> {
  check(chosen);
  const { acl, agent, externalNodes, keeper, kv, queries, services } = chosen;
  const foreignPrefixes = foreignLayoutsOf(session.global).map(({ prefix }) => prefix);
  const rights = { acl, kv, queries, foreignPrefixes };
  const registered = await registeredAgents(session);
  const more = services.map((name) => name.replaceAll('/', '-'));
  const servicesOf = (nodes: readonly string[], added: readonly string[]): AgentServices =>
    new Map(nodes.map((node) => [node, new Set([...(registered.get(node) ?? []), ...added])]));
  const own = externalNodes.length === 0 ? more : [];
  const parts =
    agent.length === 0
      ? [sharedAccess(foreignPrefixes), agentAccess(registered, { ...rights, external: new Map() })]
      : [agentAccess(servicesOf(agent, own), { ...rights, external: servicesOf(externalNodes, more) })];
  const wanted = combinedAccess([...parts, keeperAccess(keeper)]);
  const existing = await existingAccess(session, wanted);
  // A typing error must not create a user with these rights.
  const unknown = keeper.map(agentUser).findIndex((user) => !wanted.roles.has(user) && !existing.users.has(user));
  if (unknown !== -1) {
    const node = keeper[unknown]!;
    throw badArgs(`--keeper: host "${node}" has no user; check the name, or create one with --agent ${node}`);
  }
  // Core nodes that have joined run the keeper themselves.
  const hasKeeper =
    (await orExit(joinStore(session).rolesOf(coreUser))) !== undefined ||
    [...registered.keys()].some((node) => existing.users.get(agentUser(node))?.includes(keeperRole));
  const isWhole = agent.length === 0 && keeper.length === 0;
  // An etcd does not do this by itself after an upgrade.
  const lacking = isWhole ? await orExit(lackingGrants(session.client, () => session.call())) : [];
  const planned = planAccess(wanted, existing);
  const nameOf = (step: AccessStep): string =>
    step.kind === 'grant permission' ? step.role + step.permission.text : '';
  const known = new Set(planned.map(nameOf));
  return {
    steps: [...planned, ...lacking.filter((step) => !known.has(nameOf(step)))],
    lacksKeeper: isWhole && !hasKeeper,
  };
}

function describe(step: AccessStep, directory: string): string {
  switch (step.kind) {
    case 'add role':
      return `role ${step.role}`;
    case 'grant permission':
      return `role ${step.role}: may ${step.permission.text}`;
    case 'add user':
      return `user ${step.user}: password in ${passwordFile(directory, step.user)}`;
    case 'grant role':
      return `user ${step.user}: has role ${step.role}`;
  }
}

async function existingAccess(session: Session, wanted: WantedAccess): Promise<ExistingAccess> {
  const known = await askCluster(session, 'roleList');
  const roles = new Map<string, readonly m.Permission[]>();
  for (const role of known.roles.filter((name) => wanted.roles.has(name))) {
    roles.set(role, (await askCluster(session, 'roleGet', { role })).perm);
  }
  const { users: names } = await askCluster(session, 'userList');
  const users = new Map<string, readonly string[]>();
  for (const { name } of wanted.users.filter((user) => names.includes(user.name))) {
    users.set(name, (await askCluster(session, 'userGet', { name })).roles);
  }
  return { roles, users };
}

/** The file with the password of a user, for --password-file. */
function passwordFile(directory: string, user: string): string {
  return join(directory, user);
}

/** A password is on disk before its user exists, so an interrupted command can be repeated. */
async function carryOut(session: Session, step: AccessStep, how: { dir: string; dryRun: boolean }): Promise<void> {
  const path = step.kind === 'add user' ? passwordFile(how.dir, step.user) : undefined;
  let password = path === undefined ? undefined : await reusablePassword(path, session.out);
  if (how.dryRun) return;
  if (path !== undefined && password === undefined) {
    password = newSecret(session.random);
    await writeSecretFile(path, `${password}\n`);
  }
  await orExit(takeStep(session.client, step, session.call(), password));
}

const pageKeys = 10_000;
/** As many as an agent accepts. More are the work of something else. */
const servicesMax = 5_000;

/** The hosts with an agent, and the services of each, in the registry of a running cluster. */
async function registeredAgents(session: Session): Promise<AgentServices> {
  const agents = new Map<string, Set<string>>();
  const range = { ...prefixRange(defaultPrefix), limit: pageKeys, keysOnly: true };
  await eachKey(pagesOf(session), range, ({ key }) => note(key.toString(), agents));
  return agents;
}

/** Ignores keys that no agent can have written: anybody may have put them. */
function note(key: string, agents: Map<string, Set<string>>): void {
  const parsed = parseKey(key);
  const node = parsed.kind === 'node' ? parsed.name : parsed.kind === 'instance' ? nodeOfSlot(parsed.id) : undefined;
  if (node === undefined || nodeNameProblem('name', node) !== undefined) return;
  const services = agents.getOrInsert(node, new Set());
  if (parsed.kind !== 'instance') return;
  services.add(parsed.service);
  if (services.size > servicesMax) {
    throw new ExitError(
      exitCodes.error,
      `the registry has more than ${servicesMax} services of ${node}: remove the false ones first`,
    );
  }
}

/** The password that the file of a new user already has, if any. Tells the operator. */
async function reusablePassword(path: string, out: Output): Promise<string | undefined> {
  const password = await firstLine(path);
  if (password.trim() === '') return undefined;
  out.complain(`Reusing the existing password in ${path}.`);
  if (await othersCanRead(path)) {
    out.complain(`Warning: other users can read ${path}. It should belong to you, and have mode 0600.`);
  }
  return password;
}

async function firstLine(path: string): Promise<string> {
  return ((await textOfFile(path)) ?? '').split(/\r?\n/, 1)[0]!;
}
