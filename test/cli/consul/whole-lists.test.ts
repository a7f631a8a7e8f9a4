// Which versions of Consul are believed. The other tests run a real one, which is new enough.

import test from 'ava';
import { doubtAboutLists } from '../../../cli/consul/whole-lists.ts';

const globalManagement = '00000000-0000-0000-0000-000000000001';

function doubtWith(Version: string, policy: string) {
  const values: Record<string, unknown> = {
    'status/leader': '127.0.0.1:8300',
    'acl/token/self': { AccessorID: 'a', Policies: [{ ID: policy }] },
    'agent/self': { Config: { Version } },
  };
  return doubtAboutLists({
    request: async ({ path }) => ({ value: values[path], chars: 0, index: 1, isFiltered: false }),
  });
}

test('before Consul 1.11, only the lists of a management token are believed', async (t) => {
  for (const version of ['1.7.3', '1.10.12']) {
    t.regex((await doubtWith(version, 'reader'))!, /does not say when it hides.*global-management/);
    t.is(await doubtWith(version, globalManagement), undefined);
  }
  for (const version of ['1.11.0', '2.0.0']) t.is(await doubtWith(version, 'reader'), undefined);
});
