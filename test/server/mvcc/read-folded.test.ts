// A listing that skips folders has the same names, and the same last change, as one of all keys.

import test from 'ava';
import { RangeRequest } from '../../../common/wire/api/generated/messages.ts';
import { levelNames, readTree } from '../../../registry/kv/kv-reads.ts';
import { prefixEnd, TestNode, testCall } from '../../harness/test-node.ts';

test('at the present and at a past revision, over several pages and blocks', async (t) => {
  const node = await TestNode.open();
  const names = Array.from({ length: 4_000 }, (_, at) =>
    at < 1_500 ? `t/big/${at}` : `t/${at % 700}${at % 5 ? `/${at}` : ''}`,
  );
  await Promise.all([...names, 't/', 'u/a'].map((name) => node.put(name, 'x')));
  const read = (options) => node.answer(() => readTree(node.service, 't/', { keysOnly: true, ...options }));
  const summary = ({ rows }) => [
    rows
      .map(({ key }) => key)
      .map(levelNames('t/', '/'))
      .filter(Boolean),
    Math.max(...rows.map((row) => row.modRevision)),
  ];
  const count = async () => {
    const request = RangeRequest.create({ key: Buffer.from('t/big/'), rangeEnd: prefixEnd('t/big/'), countOnly: true });
    return (await node.answer(() => node.service.range(request, testCall))).count;
  };
  const past = node.revision;
  t.is(await count(), 1_500);
  await node.deleteRange('t/big/7', { rangeEnd: prefixEnd('t/big/7') });
  await node.deleteRange('t/1/', { rangeEnd: prefixEnd('t/1/') });
  await node.put('t/big/500', 'y');
  t.is(await count(), 1_500 - 111);

  for (const revision of [0, past]) {
    const [all, folded] = [await read({ revision }), await read({ revision, separator: '/' })];
    t.deepEqual(summary(folded), summary(all));
    t.true(folded.rows.filter(({ key }) => key.startsWith('t/big/')).length <= 4);
  }
  await node.stop();
});
