// Administers the users of a simulated cluster as root: creates them, turns authentication on and
// off, and changes roles and permissions while clients work. At the end it turns authentication
// off.

import type { Random } from '../../common/runtime/random.ts';
import type { MaybePromise } from '../../common/wire/api/call.ts';
import {
  AuthDisableRequest,
  AuthEnableRequest,
  AuthRoleAddRequest,
  AuthRoleDeleteRequest,
  AuthRoleGrantPermissionRequest,
  AuthRoleRevokePermissionRequest,
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
  AuthUserDeleteRequest,
  AuthUserGrantRoleRequest,
  AuthUserRevokeRoleRequest,
  Permission,
} from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import type { Caller } from './caller.ts';
import { keyPrefix, keysEnd } from './client.ts';
import type { SimCluster } from './cluster.ts';
import { Credentials, passwordOf } from './credentials.ts';
import type { History } from './history.ts';
import type { Journal } from './journal.ts';
import type { WorldOptions } from './options.ts';
import type { Timeline } from './timeline.ts';

const changeEveryMs = 80;
const roleNames = ['r0', 'r1', 'r2'];
const userNames = ['u0', 'u1', 'u2'];

/** Every fourth client has no user. */
export function userOfClient(number: number): string | undefined {
  return userNames[number % 4];
}

export interface AdministratorParts {
  readonly world: WorldOptions;
  readonly cluster: SimCluster;
  readonly timeline: Timeline;
  readonly random: Random;
  readonly journal: Journal;
  readonly caller: Caller;
  readonly history: History;
}

interface Change {
  readonly what: string;
  readonly work: (service: Service) => MaybePromise<unknown>;
}

export class Administrator {
  readonly credentials: Credentials;
  private readonly parts: AdministratorParts;
  private isEnding = false;

  constructor(parts: AdministratorParts) {
    this.parts = parts;
    this.credentials = new Credentials({ ...parts, name: 'root', user: 'root' });
    this.next();
  }

  /** From now on, it only turns authentication off. */
  end(): void {
    this.isEnding = true;
  }

  private next(): void {
    const { timeline, random } = this.parts;
    timeline.after(2 * random.next() * changeEveryMs, () => {
      const change = this.choose();
      if (change === undefined) this.next();
      else this.ask(change);
    });
  }

  private ask({ what, work }: Change): void {
    const { cluster, random, journal, caller, history } = this.parts;
    const { present } = cluster;
    const member = present[random.below(present.length)]!;
    const { changes } = cluster.truth.users;
    journal.note(`root @${member.name} ${what}`);
    caller.ask(member, work, (end) => {
      journal.note(`root @${member.name} ${what}: ${end.kind === 'error' ? end.error.message : end.kind}`);
      // Calls made from now on must respect the change.
      if (end.kind === 'answer') history.changedUsers(changes);
      if (end.kind === 'error' && this.credentials.canHelp(end.error))
        this.credentials.renew(member, () => this.next());
      else this.next();
    });
  }

  private choose(): Change | undefined {
    const { enabled, users, roles } = this.parts.cluster.truth.users;
    if (this.isEnding) return enabled ? this.disable() : undefined;
    if (!users.has('root')) return this.addUser('root');
    if (!users.get('root')!.has('root')) return this.grantRole('root', 'root');
    // First, because passwords need an answer from every member while authentication is off.
    if (!enabled) return this.enable();
    const missingUser = userNames.find((name) => !users.has(name));
    if (missingUser !== undefined) return this.addUser(missingUser);
    const missingRole = roleNames.find((name) => !roles.has(name));
    if (missingRole !== undefined) return this.addRole(missingRole);
    return this.changeSomething();
  }

  private changeSomething(): Change {
    const { random, cluster } = this.parts;
    const { users } = cluster.truth.users;
    const user = userNames[random.below(userNames.length)]!;
    const role = roleNames[random.below(roleNames.length)]!;
    const dice = random.below(40);
    if (dice === 0) return this.disable();
    if (dice === 1) return this.deleteUser(user);
    if (dice === 2) return this.deleteRole(role);
    if (dice <= 5) return this.changePassword(user);
    // More is granted than revoked, so that much is allowed.
    if (dice <= 18)
      return users.get(user)!.has(role) && dice <= 8 ? this.revokeRole(user, role) : this.grantRole(user, role);
    return dice <= 34 ? this.grantPermission(role) : this.revokePermission(role);
  }

  /** A key, the first half of them, the second half, or all. */
  private someRange(): Pick<Permission, 'key' | 'rangeEnd'> {
    const { random, world } = this.parts;
    const middle = Buffer.from(`${keyPrefix}${world.keys / 2}`);
    const start = Buffer.from(keyPrefix);
    const ranges = [
      { key: Buffer.from(`${keyPrefix}${random.below(world.keys)}`), rangeEnd: Buffer.alloc(0) },
      { key: start, rangeEnd: middle },
      { key: middle, rangeEnd: keysEnd },
      { key: start, rangeEnd: keysEnd },
    ];
    return ranges[random.below(ranges.length)]!;
  }

  private grantPermission(role: string): Change {
    const perm = Permission.create({ ...this.someRange(), permType: this.parts.random.below(3) });
    const request = AuthRoleGrantPermissionRequest.create({ name: role, perm });
    const what = `grants ${role} ${['read', 'write', 'readwrite'][perm.permType]} ${perm.key}-${perm.rangeEnd}`;
    return { what, work: (service) => service.roleGrantPermission(request, this.credentials.call) };
  }

  private revokePermission(role: string): Change {
    const { random, cluster } = this.parts;
    const permissions = [...cluster.truth.users.roles.get(role)!.values()];
    const { key, rangeEnd } = permissions[random.below(permissions.length)] ?? this.someRange();
    const request = AuthRoleRevokePermissionRequest.create({ role, key, rangeEnd });
    return {
      what: `revokes ${key}-${rangeEnd} from ${role}`,
      work: (service) => service.roleRevokePermission(request, this.credentials.call),
    };
  }

  private enable(): Change {
    return { what: 'enables auth', work: (s) => s.authEnable(AuthEnableRequest.create(), this.credentials.call) };
  }

  private disable(): Change {
    return { what: 'disables auth', work: (s) => s.authDisable(AuthDisableRequest.create(), this.credentials.call) };
  }

  private addUser(name: string): Change {
    const request = AuthUserAddRequest.create({ name, password: passwordOf(name) });
    return { what: `adds ${name}`, work: (service) => service.userAdd(request, this.credentials.call) };
  }

  private deleteUser(name: string): Change {
    const request = AuthUserDeleteRequest.create({ name });
    return { what: `deletes ${name}`, work: (service) => service.userDelete(request, this.credentials.call) };
  }

  private changePassword(name: string): Change {
    const request = AuthUserChangePasswordRequest.create({ name, password: passwordOf(name) });
    return {
      what: `changes the password of ${name}`,
      work: (service) => service.userChangePassword(request, this.credentials.call),
    };
  }

  private grantRole(user: string, role: string): Change {
    const request = AuthUserGrantRoleRequest.create({ user, role });
    return { what: `grants ${user} ${role}`, work: (s) => s.userGrantRole(request, this.credentials.call) };
  }

  private revokeRole(name: string, role: string): Change {
    const request = AuthUserRevokeRoleRequest.create({ name, role });
    return { what: `revokes ${role} from ${name}`, work: (s) => s.userRevokeRole(request, this.credentials.call) };
  }

  private addRole(name: string): Change {
    const request = AuthRoleAddRequest.create({ name });
    return { what: `adds ${name}`, work: (service) => service.roleAdd(request, this.credentials.call) };
  }

  private deleteRole(role: string): Change {
    const request = AuthRoleDeleteRequest.create({ role });
    return { what: `deletes ${role}`, work: (service) => service.roleDelete(request, this.credentials.call) };
  }
}
