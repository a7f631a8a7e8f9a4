import assert from 'node:assert/strict';
import test from 'ava';
import { Permission, Role } from '../../../common/wire/api/generated/messages.ts';
import { grantOf, permissionOf, storedRole, withoutRange, withPermission } from '../../../server/auth/stored-role.ts';
import fc from '../../harness/fast-check.ts';

const bytes = fc
  .constantFrom('', '\0', 'a', 'a\0', 'a/', 'a0', 'b', '\x01', '\xfe', '\xff', 'c'.repeat(130))
  .map((text) => Buffer.from(text, 'latin1'));
const permission = fc.record({ key: bytes, rangeEnd: bytes, permType: fc.nat(3) }).map((it) => Permission.create(it));

test('a role has the permissions, the order and the size that members of every release give its record', async (t) => {
  const property = fc.property(fc.array(permission), fc.array(fc.tuple(fc.boolean(), permission)), (first, changes) => {
    const record = Role.create({ name: Buffer.from('role'), keyPermission: first });
    let role = storedRole(record);
    for (const [isGrant, one] of changes) {
      const others = record.keyPermission.filter(
        ({ key, rangeEnd }) => !key.equals(one.key) || !rangeEnd.equals(one.rangeEnd),
      );
      record.keyPermission = isGrant ? [...others, one].sort((a, b) => a.key.compare(b.key)) : others;
      role = isGrant ? withPermission(role, one) : withoutRange(role, grantOf(one));
      assert.deepEqual(role.grants.map(permissionOf), record.keyPermission);
      assert.equal(role.bytes, Role.size(record));
    }
  });
  await t.notThrowsAsync(fc.assert(property, { numRuns: 300 }));
});
