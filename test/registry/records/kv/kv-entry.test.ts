import test from 'ava';
import { type KvContent, readStoredValue, storedValue } from '../../../../registry/records/kv/kv-entry.ts';

const plain = { flags: 0n, lockIndex: 0, holder: undefined };

test('a value without flags and lock is stored as it is', (t) => {
  const value = Buffer.from([0, 0xff, 0x0a]);
  t.is(storedValue({ ...plain, value }), value);
  t.deepEqual(readStoredValue(value), { ...plain, value });
});

test('everything else comes back as it was, also a value that looks like a stored one', (t) => {
  const holder = { session: 's', behavior: 'delete', delayMs: 15_000 } as const;
  const contents: readonly KvContent[] = [
    { value: Buffer.from('a\nb'), flags: 2n ** 64n - 1n, lockIndex: 2, holder },
    { value: Buffer.alloc(0), flags: 0n, lockIndex: 1, holder: undefined },
    { ...plain, value: storedValue({ ...plain, value: Buffer.from('x'), flags: 1n }) },
    { ...plain, value: Buffer.from('rollcall-kv {') },
  ];
  for (const content of contents) t.deepEqual(readStoredValue(storedValue(content)), content);
});

test('what an etcd client writes is a value, even if it begins like ours', (t) => {
  for (const text of ['rollcall-kv {', 'rollcall-kv {}\nx', 'rollcall-kv {"flags":1,"lockIndex":0}\nx']) {
    t.is(readStoredValue(Buffer.from(text)).value.toString(), text);
  }
});
