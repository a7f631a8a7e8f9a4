// The program /usr/lib/rollcall/bin/separate-users, which the packages run as root. Up to 0.3.0, the
// core node and the backup unit had the host's user. It gives their files to the server's user, and
// checks that they can still use all of them. If not, it undoes that, and keeps the two units on the
// host's user with drop-ins. It changes nothing on a machine whose users are already separate.

import { execFileSync, spawnSync } from 'node:child_process';
import { constants, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { messageOf } from '../../common/runtime/error-text.ts';
import { hostUser, serverUser, sharedUserDropIn } from './installation.ts';
import { type Account, type Change, OwnershipPlan, setOwnership } from './ownership.ts';
import {
  backupUses,
  closedSockets,
  type HostPaths,
  hostPaths,
  hostUnits,
  isWithin,
  leftovers,
  type PathUse,
  realPath,
  serverUses,
} from './path-uses.ts';
import { localUnits, readUnit, statusOf } from './unit-settings.ts';

const serverUnits = ['rollcall-server', 'rollcall-backup'] as const;
const guide = 'See "From 0.3.0" in /usr/share/doc/rollcall/docs/reference/upgrading.md.';
const hasSystemd = existsSync('/run/systemd/system');
const say = (line: string): void => console.error(`rollcall: ${line}`);

function separateUsers(): void {
  const accounts = { host: accountOf(hostUser), server: accountOf(serverUser) };
  const [server, backup] = serverUnits.map(readUnit);
  const sharing = serverUnits.find((unit) => readUnit(unit).user === hostUser);
  if (sharing !== undefined) {
    keepSharedUser(`a file in ${localUnits} sets User=${hostUser} for ${sharing}`);
    return;
  }
  const stopped: string[] = [];
  const done: Change[] = [];
  try {
    const host = hostPaths();
    // A unit that the operator has given a third user keeps its files.
    const ofServer = server!.user === serverUser ? serverUses(server!) : [];
    const ofBackup = backup!.user === serverUser ? backupUses(backup!, { isCoreNode: ofServer.length > 0 }) : [];
    const needed = [...ofServer, ...ofBackup];
    const usable = accessible(hostUser, needed);
    // A core node that already has its own user never goes back.
    const mayKeep = !ofServer.some(({ kind, path }) => kind === 'data' && isOwnedBy(path, accounts.server));
    if (mayKeep) refuseEntangled(ofServer, host, ofServer.length > 0 ? closedSockets(server!) : []);
    // A process of the old user would lose its files, and create new ones that the plan lacks.
    for (const unit of serverUnits) {
      if (readUnit(unit).user !== serverUser || !runsAs(unit, accounts.host)) continue;
      stopped.push(unit);
      if (!systemctl('stop', unit)) throw new Error(`${unit} could not be stopped`);
    }
    const uses = [...needed, ...leftovers(needed)];
    const plan = new OwnershipPlan(uses, host, accounts);
    const problems = apply(plan.changes, done);
    joinGroups(usable);
    const kept = accessible(serverUser, usable);
    const lost = usable.filter((use) => !kept.includes(use)).map(({ path }) => `${serverUser} cannot use ${path}`);
    if (lost.length > 0 && mayKeep) throw new Error([...problems, ...lost].join('; '));
    for (const problem of [...problems, ...lost]) say(`${problem}. ${guide}`);
    report(done, plan, uses);
  } catch (error) {
    undo(done, messageOf(error), accounts.server);
  } finally {
    if (stopped.length > 0) systemctl('daemon-reload');
    for (const unit of stopped) systemctl('start', ...(unit === 'rollcall-backup' ? ['--no-block'] : []), unit);
  }
}

/** Throws if the host needs something that only the server's own user can reach. */
function refuseEntangled(uses: readonly PathUse[], host: HostPaths, sockets: readonly string[]): void {
  const socket = sockets.find((path) => host.named.includes(path));
  if (socket !== undefined) throw new Error(`the host uses the socket ${socket}, which is not in /run/rollcall/server`);
  for (const use of uses.filter(({ kind }) => kind === 'data')) {
    const directory = realPath(use.path);
    const path = host.named.find((named) => isWithin({ path: named, directory }));
    if (path !== undefined)
      throw new Error(`the host uses ${path}, which is in the core node's directory ${directory}`);
  }
}

/** Adds the changes that it has made to `done`, and returns the first problem, if there is one. */
function apply(changes: readonly Change[], done: Change[]): string[] {
  const problems: string[] = [];
  for (const change of changes) {
    try {
      setOwnership(change, change.to);
      done.push(change);
    } catch (error) {
      problems.push(`cannot change the owner of ${change.path}: ${messageOf(error)}`);
    }
  }
  return problems.slice(0, 1);
}

function undo(done: readonly Change[], reason: string, server: Account): void {
  apply(
    done.map((change) => ({ ...change, to: change.from })),
    [],
  );
  const data = readUnit('rollcall-server').variables.ROLLCALL_DATA_DIR ?? '';
  if (isOwnedBy(data, server)) say(`cannot check the owners of files: ${reason}`);
  else keepSharedUser(reason);
}

/** Gives the server those groups of the host, such as ssl-cert, through which it has reached its files. */
function joinGroups(uses: readonly PathUse[]): void {
  const [ofHost, ofServer] = [hostUser, serverUser].map((user) => id('-G', user).split(' ').map(Number));
  const kept = accessible(serverUser, uses);
  const groups = new Set<number>();
  for (const { path } of uses.filter((use) => !kept.includes(use))) {
    for (let at of [path, realPath(path)]) {
      for (; at !== '/'; at = dirname(at)) groups.add(statusOf(at)?.gid ?? 0);
    }
  }
  for (const gid of ofHost!.slice(1).filter((each) => groups.has(each) && !ofServer!.includes(each))) {
    execFileSync('usermod', ['--append', '--groups', String(gid), serverUser]);
    say(`${serverUser} is now a member of the group ${gid}, like ${hostUser}`);
  }
}

function report(done: readonly Change[], plan: OwnershipPlan, uses: readonly PathUse[]): void {
  const owners = new Map(done.map(({ path, to }) => [path, to.uid]));
  for (const { path, from, to } of done) {
    if (owners.get(dirname(path)) === to.uid || plan.sharedDirectories.has(path)) continue;
    const isShared = to.uid === 0 && from.uid !== 0;
    say(`${path} now belongs to ${isShared ? `root and the group ${hostUser}` : serverUser}`);
  }
  for (const path of plan.sharedDirectories) {
    say(`the host's user owns ${path}, so it can replace the core node's files there. ${guide}`);
  }
  const secrets = uses.flatMap(({ kind, path }) => {
    if (kind === 'public' || kind === 'settings' || kind === 'output') return [];
    return statusOf(realPath(path))?.isFile() ? path : [join(path, 'ca-key.pem'), join(path, 'tls/ca-key.pem')];
  });
  const distinct = [...new Set(secrets)].map((path): PathUse => ({ kind: 'secret', path }));
  for (const { path } of accessible(hostUser, distinct)) {
    say(`the host can read ${path}, which is a secret of the core node or the backup. ${guide}`);
  }
}

/** Makes the units run as in 0.3.0. */
function keepSharedUser(reason: string): void {
  const write = (unit: string, lines: string): void => {
    mkdirSync(join(localUnits, `${unit}.service.d`), { recursive: true });
    const comment = `# Written by the package, because the core node could not get its own user.\n# ${guide}`;
    writeFileSync(join(localUnits, `${unit}.service.d`, sharedUserDropIn), `${comment}\n[Service]\n${lines}\n`);
  };
  for (const unit of serverUnits) {
    if (readUnit(unit).user === serverUser) write(unit, `User=${hostUser}\nGroup=${hostUser}`);
  }
  for (const unit of hostUnits) write(unit, 'InaccessiblePaths=-/var/lib/rollcall/server -/var/lib/rollcall-backups');
  say(`the core node keeps the host's user ${hostUser}, because ${reason}. ${guide}`);
}

/** Asks the kernel, in a process of that user with the groups of its units. */
function accessible(user: string, uses: readonly PathUse[]): PathUse[] {
  if (uses.length === 0) return [];
  const { R_OK, W_OK, X_OK } = constants;
  const checks = uses.map(({ kind, path }) => [path, kind === 'data' || kind === 'output' ? R_OK | W_OK | X_OK : R_OK]);
  const script = `const { accessSync } = require('node:fs');
    const [user, group, checks] = process.argv.slice(1);
    process.initgroups(user, group); process.setgid(user); process.setuid(user);
    const may = (check) => { try { accessSync(...check); return true; } catch { return false; } };
    console.log(JSON.stringify(JSON.parse(checks).map(may)));`;
  const args = ['-e', script, user, hostUser, JSON.stringify(checks)];
  const answers = JSON.parse(execFileSync(process.execPath, args, { encoding: 'utf8', cwd: '/' })) as boolean[];
  return uses.filter((_, index) => answers[index]);
}

/** A unit that is about to start again has no process, and counts too. */
function runsAs(unit: string, { uid }: Account): boolean {
  if (!hasSystemd) return false;
  const shown = spawnSync('systemctl', ['show', '--property=ActiveState,MainPID', unit], { encoding: 'utf8' }).stdout;
  if (!/^ActiveState=(active|activating|reloading)$/m.test(shown ?? '')) return false;
  return (statusOf(`/proc/${/^MainPID=(\d+)$/m.exec(shown)?.[1]}`)?.uid ?? uid) === uid;
}

function isOwnedBy(path: string, { uid }: Account): boolean {
  return statusOf(realPath(path))?.uid === uid;
}

function systemctl(...args: readonly string[]): boolean {
  return spawnSync('systemctl', args, { stdio: 'inherit' }).status === 0;
}

function accountOf(user: string): Account {
  const gid = execFileSync('getent', ['group', user], { encoding: 'utf8' }).split(':')[2];
  return { uid: Number(id('-u', user)), gid: Number(gid) };
}

function id(flag: '-u' | '-G', user: string): string {
  return execFileSync('id', [flag, user], { encoding: 'utf8' }).trim();
}

try {
  if (process.getuid?.() !== 0) throw new Error('only root may run this');
  separateUsers();
} catch (error) {
  say(`cannot give the core node's files to ${serverUser}: ${messageOf(error)}`);
  process.exitCode = 1;
}
