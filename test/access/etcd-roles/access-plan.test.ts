import test from 'ava';
import { type AccessStep, planAccess } from '../../../access/etcd-roles/access-plan.ts';
import { agentAccess, coreAccess, sharedAccess, type WantedAccess } from '../../../access/etcd-roles/wanted-access.ts';
import { Permission, PermissionType } from '../../../common/wire/api/generated/messages.ts';
import { aclRecords } from '../../../registry/records/access/acl-records.ts';

const keeper = 'rollcall-keeper';
const nothing = { roles: new Map(), users: new Map() };
const text = (step: AccessStep): string => {
  const permission = step.kind === 'grant permission' ? [step.permission.permType, step.permission.text] : [];
  return [step.kind, 'user' in step ? step.user : '', 'role' in step ? step.role : '', ...permission]
    .filter((word) => word !== '')
    .join(' ');
};

test('an agent gets its node record, and its own instances of each service', (t) => {
  const agents = new Map([['host-a', new Set(['web', 'db'])]]);
  const wanted = agentAccess(agents, { external: new Map(), kv: false, foreignPrefixes: [] });
  const role = 'rollcall-agent-host-a';
  t.deepEqual(planAccess(wanted, nothing).map(text), [
    `add role ${role}`,
    `grant permission ${role} 0 read /rollcall/*`,
    `grant permission ${role} 2 write /rollcall/acl-use/denied/host-a~*`,
    `grant permission ${role} 2 write /rollcall/acl-use/tokens/*`,
    `grant permission ${role} 2 write /rollcall/answering/host-on-host-a~*`,
    `grant permission ${role} 2 write /rollcall/nodes/host-a`,
    `grant permission ${role} 2 write /rollcall/registry/agents/host-a`,
    `grant permission ${role} 2 write /rollcall/registry/drained-nodes/host-a`,
    `grant permission ${role} 2 write /rollcall/registry/drained/db/host-a~*`,
    `grant permission ${role} 2 write /rollcall/registry/drained/web/host-a~*`,
    `grant permission ${role} 2 write /rollcall/registry/leases/host-a~*`,
    `grant permission ${role} 2 write /rollcall/registry/notes/host-a`,
    `grant permission ${role} 2 write /rollcall/registry/tags/host-a/*`,
    `grant permission ${role} 2 write /rollcall/services/db/host-a~*`,
    `grant permission ${role} 2 write /rollcall/services/web/host-a~*`,
    `grant permission ${role} 2 write /rollcall/usage/callers/host-a~*`,
    `grant permission ${role} 2 write /rollcall/usage/looks/*`,
    `grant permission ${role} 2 write /rollcall/usage/traffic/host-a~*`,
    `add user ${role}`,
    `grant role ${role} ${role}`,
  ]);
  const [own, db] = ['/rollcall/nodes/', '/rollcall/services/db/'].map((prefix) =>
    wanted.roles.get(role)!.find(({ key }) => `${key}`.startsWith(prefix)),
  );
  t.is(own!.rangeEnd.length, 0, 'host-a1 is another node');
  const covers = (key: string): boolean =>
    Buffer.from(key).compare(db!.key) >= 0 && Buffer.from(key).compare(db!.rangeEnd) < 0;
  t.true(covers('/rollcall/services/db/host-a~db-1~x'));
  for (const other of ['host-a', 'host-a1~db-1~x', 'host-a-b~db-1~x', 'host-b~db-1~x', 'host~a']) {
    t.false(covers(`/rollcall/services/db/${other}`), other);
  }
});

test('an agent gets the key-value store only when it is asked for', (t) => {
  const agents = new Map([['host-a', new Set<string>()]]);
  const steps = planAccess(agentAccess(agents, { external: new Map(), kv: true, foreignPrefixes: [] }), nothing).map(
    text,
  );
  t.true(steps.includes('grant permission rollcall-agent-host-a 2 write /rollcall-kv/*'));
});

test('only what is missing is added, and nothing that was granted is taken away', (t) => {
  const shared = sharedAccess([]);
  const [role, permissions] = [...shared.roles][0]!;
  const wanted = {
    roles: new Map([[role, permissions]]),
    users: shared.users.filter((user) => [role, 'root'].includes(user.role)),
  };
  const users = new Map(wanted.users.map((user) => [user.name, ['more', user.role]]));
  const having = (permType: number) => ({
    roles: new Map([[role, [Permission.create({ ...permissions[0]!, permType })]]]),
    users,
  });
  t.deepEqual(planAccess(wanted, having(PermissionType.READ)), []);
  t.deepEqual(planAccess(wanted, having(PermissionType.READWRITE)), []);
  t.deepEqual(planAccess(wanted, having(PermissionType.WRITE)).map(text), [
    `grant permission ${role} ${PermissionType.READWRITE} read /rollcall/*`,
  ]);
  users.set('rollcall-dns', []);
  users.delete('root');
  t.deepEqual(planAccess(wanted, having(PermissionType.READ)).map(text), [
    'add user root',
    'grant role root root',
    `grant role rollcall-dns ${role}`,
  ]);
});

test('DNS nodes and proxies may also be the keeper of the registry, with one user each', (t) => {
  const steps = planAccess(sharedAccess([]), nothing).map(text);
  t.true(steps.includes(`grant permission ${keeper} 2 write /rollcall/registry/*`));
  t.true(steps.includes(`grant permission ${keeper} 2 write /rollcall/journal/*`));
  t.deepEqual(
    steps.filter((step) => /rollcall-(dns|proxy)|grant role rollcall-reader/.test(step)),
    [
      'add role rollcall-dns',
      'grant permission rollcall-dns 2 write /rollcall/acl-use/*',
      'add user rollcall-dns',
      'grant role rollcall-dns rollcall-reader',
      'add user rollcall-proxy',
      'grant role rollcall-proxy rollcall-reader',
      'grant role rollcall-reader rollcall-reader',
      `grant role rollcall-dns ${keeper}`,
      `grant role rollcall-proxy ${keeper}`,
      'grant role rollcall-dns rollcall-dns',
    ],
  );
});

test('only an agent with the right to ACLs has a write range that touches them', (t) => {
  const acls = aclRecords.range;
  const writers = ({ roles }: WantedAccess): string[] =>
    [...roles].flatMap(([role, permissions]) =>
      permissions
        .filter(({ permType }) => permType !== PermissionType.READ)
        .filter(
          ({ key, rangeEnd }) =>
            key.compare(acls.rangeEnd) < 0 && (rangeEnd.length > 0 ? rangeEnd : key).compare(acls.key) >= 0,
        )
        .map(() => role),
    );
  const agents = new Map(['acl', 'consul.sync'].map((node) => [node, new Set(['acl'])]));
  const rights = { external: agents, kv: true, queries: true, foreignPrefixes: ['/'] };
  t.deepEqual([sharedAccess(['/']), coreAccess(['/']), agentAccess(agents, rights)].flatMap(writers), []);
  t.deepEqual(writers(agentAccess(agents, { ...rights, acl: true })), ['rollcall-agent-acl']);
});
