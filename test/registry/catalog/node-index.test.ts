import test from 'ava';
import { NodeIndex } from '../../../registry/catalog/node-index.ts';
import type { Node } from '../../../registry/records/nodes/node.ts';

const node = (name: string): Node => ({ name, address: '10.0.0.1', meta: {} });

test('nodes whose names have the same label stay apart', (t) => {
  const [dotted, dashed] = [node('DB1.east'), node('db1-east')];
  const index = new NodeIndex();
  for (const each of [dashed, dotted]) index.add(each);
  t.deepEqual([...index.all()], [dashed, dotted]);
  t.deepEqual([index.named('db1.East'), index.named('db1-east')], [dotted, dashed]);
  t.deepEqual([index.inDns('db1.east'), index.inDns('db1-east')], [dotted, dashed]);
  index.remove(dashed);
  t.deepEqual([index.named('db1-east'), index.inDns('db1-east')], [undefined, dotted]);
  t.true(index.hasBelow('east'));
  index.remove(dotted);
  t.false(index.hasBelow('east'));
});

test('of two records that differ in case, the newest counts until it is removed', (t) => {
  const [first, second] = [node('db1'), node('DB1')];
  const index = new NodeIndex();
  for (const each of [first, second]) index.add(each);
  t.deepEqual([...index.all()], [second]);
  index.remove(second);
  t.is(index.named('DB1'), first);
});
