// Range and RangeStream: which keys are returned, in which order, and what is omitted.

import {
  RangeRequestSortOrder as Order,
  RangeRequestSortTarget as Target,
} from '../../../common/wire/api/generated/messages.ts';
import { type ContractCase, call, hear, open, refused, type Step } from '../contract-case.ts';
import { compact, del, put, range, rangeStream, toTheEnd } from './requests.ts';

/** a was created first, b was changed last, c has the smallest value. */
const three: readonly Step[] = [
  call(put('a', '2'), { rev: 1 }),
  call(put('c', '1'), { rev: 2 }),
  call(put('b', '9'), { rev: 3 }),
  call(put('b', '3'), { rev: 4 }),
];
const a = 'a=2 c1 m1 v1';
const b = 'b=3 c3 m4 v2';
const c = 'c=1 c2 m2 v1';
const every = { rangeEnd: toTheEnd };

const sorted = (sortTarget: number, sortOrder: number, kvs: readonly string[]): ContractCase => {
  const name = (names: Readonly<Record<string, number>>, value: number): string =>
    Object.entries(names).find(([, number]) => number === value)![0];
  return {
    title: `sorted by ${name(Target, sortTarget)} in order ${name(Order, sortOrder)}`,
    steps: [...three, call(range('a', { ...every, sortTarget, sortOrder }), { rev: 4, kvs, count: 3 })],
  };
};

const notStreamed = 'RangeStream is new in etcd 3.7';

export const rangeCases: readonly ContractCase[] = [
  {
    title: 'a missing key is not an error',
    steps: [call(range('a'), { rev: 0 })],
  },
  {
    title: 'an empty key is refused',
    steps: [
      refused(range(''), 'INVALID_ARGUMENT etcdserver: key is not provided'),
      refused(range('', { rangeEnd: toTheEnd }), 'INVALID_ARGUMENT etcdserver: key is not provided'),
    ],
  },
  {
    title: 'a range is half open, in key order',
    steps: [
      ...three,
      call(range('a', { rangeEnd: 'c' }), { rev: 4, kvs: [a, b], count: 2 }),
      call(range('b', { rangeEnd: 'd' }), { rev: 4, kvs: [b, c], count: 2 }),
    ],
  },
  {
    title: 'a range whose end is not after its start is empty',
    steps: [...three, call(range('b', { rangeEnd: 'b' }), { rev: 4 }), call(range('c', { rangeEnd: 'a' }), { rev: 4 })],
  },
  {
    title: 'the range end \\0 means every key from there on, and all keys if it starts at \\0',
    steps: [
      ...three,
      call(range('b', every), { rev: 4, kvs: [b, c], count: 2 }),
      call(range('\0', every), { rev: 4, kvs: [a, b, c], count: 3 }),
    ],
  },
  {
    title: 'keys are bytes: a prefix of 0xff ends where keys end',
    steps: [
      call(put('\u00ff', '1'), { rev: 1 }),
      call(put('\u00ff\u00ff', '2'), { rev: 2 }),
      call(put('\u00fe\0', '3'), { rev: 3 }),
      call(range('\u00fe', { rangeEnd: '\u00ff' }), { rev: 3, kvs: ['\u00fe\0=3 c3 m3 v1'], count: 1 }),
      call(range('\u00ff', every), { rev: 3, kvs: ['\u00ff=1 c1 m1 v1', '\u00ff\u00ff=2 c2 m2 v1'], count: 2 }),
    ],
  },
  {
    title: 'a limit omits the rest and sets more; the count includes all',
    steps: [
      ...three,
      call(range('a', { ...every, limit: 2 }), { rev: 4, kvs: [a, b], more: true, count: 3 }),
      call(range('a', { ...every, limit: 3 }), { rev: 4, kvs: [a, b, c], count: 3 }),
      call(range('a', { ...every, limit: 4 }), { rev: 4, kvs: [a, b, c], count: 3 }),
    ],
  },
  {
    title: 'a negative limit means none',
    steps: [...three, call(range('a', { ...every, limit: -1 }), { rev: 4, kvs: [a, b, c], count: 3 })],
  },
  {
    title: 'keys only: everything but the values',
    steps: [
      ...three,
      call(range('a', { ...every, keysOnly: true }), {
        ...{ rev: 4, kvs: ['a c1 m1 v1', 'b c3 m4 v2', 'c c2 m2 v1'], count: 3 },
      }),
    ],
  },
  {
    title: 'keys only, sorted by values that are not shown',
    steps: [
      ...three,
      call(range('a', { ...every, keysOnly: true, sortTarget: Target.VALUE, sortOrder: Order.ASCEND }), {
        ...{ rev: 4, kvs: ['c c2 m2 v1', 'a c1 m1 v1', 'b c3 m4 v2'], count: 3 },
      }),
    ],
  },
  {
    title: 'count only: neither keys nor limit nor filters',
    steps: [
      ...three,
      call(range('a', { ...every, countOnly: true }), { rev: 4, count: 3 }),
      call(range('a', { ...every, countOnly: true, limit: 1 }), { rev: 4, count: 3 }),
      call(range('a', { ...every, countOnly: true, minModRevision: 4 }), { rev: 4, count: 3 }),
      call(range('x', { countOnly: true }), { rev: 4 }),
    ],
  },
  ...[Target.KEY, Target.VERSION, Target.CREATE, Target.MOD, Target.VALUE].flatMap((target) => {
    const ascending = [
      [a, b, c],
      [a, c, b],
      [a, c, b],
      [a, c, b],
      [c, a, b],
    ][target]!;
    // Equal versions stay in key order when ascending. When descending, etcd's sort is not stable
    // and returns them in this order.
    const descending = target === Target.VERSION ? [b, a, c] : [...ascending].reverse();
    return [sorted(target, Order.ASCEND, ascending), sorted(target, Order.DESCEND, descending)];
  }),
  {
    title: 'without an order a target other than the key sorts ascending',
    steps: [...three, call(range('a', { ...every, sortTarget: Target.VALUE }), { rev: 4, kvs: [c, a, b], count: 3 })],
  },
  {
    title: 'sorting comes before the limit',
    steps: [
      ...three,
      call(range('a', { ...every, sortTarget: Target.MOD, sortOrder: Order.DESCEND, limit: 1 }), {
        ...{ rev: 4, kvs: [b], more: true, count: 3 },
      }),
    ],
  },
  {
    title: 'an unknown sort order or target is refused',
    steps: [
      refused(range('a', { sortOrder: 9 }), 'INVALID_ARGUMENT etcdserver: invalid sort option'),
      refused(range('a', { sortTarget: 9 }), 'INVALID_ARGUMENT etcdserver: invalid sort option'),
      refused(range('a', { sortTarget: -1 }), 'INVALID_ARGUMENT etcdserver: invalid sort option'),
    ],
    notIn34: 'etcd 3.4 ends over a sort target that is none',
  },
  {
    title: 'filters by revision are inclusive; the count ignores them',
    steps: [
      ...three,
      call(range('a', { ...every, minModRevision: 2 }), { rev: 4, kvs: [b, c], count: 3 }),
      call(range('a', { ...every, maxModRevision: 2 }), { rev: 4, kvs: [a, c], count: 3 }),
      call(range('a', { ...every, minCreateRevision: 2, maxCreateRevision: 2 }), { rev: 4, kvs: [c], count: 3 }),
      call(range('a', { ...every, minCreateRevision: 4 }), { rev: 4, count: 3 }),
    ],
  },
  {
    title: 'filters come before the limit',
    steps: [
      ...three,
      call(range('a', { ...every, minModRevision: 2, limit: 1 }), { rev: 4, kvs: [b], more: true, count: 3 }),
      call(range('a', { ...every, minModRevision: 4, limit: 1 }), { rev: 4, kvs: [b], count: 3 }),
    ],
  },
  {
    title: 'a revision selects a past state; the header has the current revision',
    steps: [
      ...three,
      call(del('a'), { rev: 5, deleted: 1 }),
      call(range('a', { ...every, revision: 3 }), { rev: 5, kvs: [a, 'b=9 c3 m3 v1', c], count: 3 }),
      call(range('a', { ...every, revision: 4 }), { rev: 5, kvs: [a, b, c], count: 3 }),
      call(range('a', { revision: 5 }), { rev: 5 }),
    ],
  },
  {
    title: 'a negative revision means the current one',
    steps: [...three, call(range('a', { revision: -3 }), { rev: 4, kvs: [a], count: 1 })],
  },
  {
    title: 'a future revision is refused',
    steps: [
      call(put('a', '1'), { rev: 1 }),
      refused(range('a', { revision: 2 }), 'OUT_OF_RANGE etcdserver: mvcc: required revision is a future revision'),
      refused(
        range('a', { revision: Number.MAX_SAFE_INTEGER }),
        'OUT_OF_RANGE etcdserver: mvcc: required revision is a future revision',
      ),
    ],
  },
  {
    title: 'a compacted revision is refused, serializable or not',
    steps: [
      ...three,
      call(compact(3), { rev: 4 }),
      refused(range('a', { revision: 2 }), 'OUT_OF_RANGE etcdserver: mvcc: required revision has been compacted'),
      refused(
        range('a', { revision: 2, serializable: true }),
        'OUT_OF_RANGE etcdserver: mvcc: required revision has been compacted',
      ),
      call(range('a', { ...every, revision: 3 }), { rev: 4, kvs: [a, 'b=9 c3 m3 v1', c], count: 3 }),
    ],
  },
  {
    title: 'versions start again after a deletion',
    steps: [
      call(put('a', '1'), { rev: 1 }),
      call(put('a', '2'), { rev: 2 }),
      call(del('a'), { rev: 3, deleted: 1 }),
      call(put('a', '3'), { rev: 4 }),
      call(range('a'), { rev: 4, kvs: ['a=3 c4 m4 v1'], count: 1 }),
    ],
  },
  {
    title: 'a stream of a range ends with its header and count',
    steps: [
      ...three,
      open('r', rangeStream('a', { rangeEnd: 'c' })),
      hear('r', [{ range_response: { rev: 4, kvs: [a, b], count: 2 } }]),
    ],
    notIn34: notStreamed,
  },
  {
    title: 'a stream of a range takes limit and revision',
    steps: [
      ...three,
      open('r', rangeStream('a', { ...every, limit: 1, revision: 3 })),
      hear('r', [{ range_response: { rev: 4, kvs: [a], more: true, count: 3 } }]),
      open('none', rangeStream('x')),
      hear('none', [{ range_response: { rev: 4 } }]),
    ],
    notIn34: notStreamed,
  },
  {
    title: 'past revisions are counted, limited and sorted like the current one',
    steps: [
      ...three,
      call(del('a', every), { rev: 5, deleted: 3 }),
      call(range('a', { ...every, revision: 2, countOnly: true }), { rev: 5, count: 2 }),
      call(range('a', { ...every, revision: 4, limit: 1, sortTarget: Target.VALUE, sortOrder: Order.DESCEND }), {
        ...{ rev: 5, kvs: [b], more: true, count: 3 },
      }),
      call(range('a', { ...every, revision: 2, keysOnly: true }), {
        ...{ rev: 5, kvs: ['a c1 m1 v1', 'c c2 m2 v1'], count: 2 },
      }),
      call(range('a', every), { rev: 5 }),
    ],
  },
  {
    title: 'a limit of the largest int64 means none',
    steps: [
      ...three,
      call(range('a', { ...every, limit: Number.MAX_SAFE_INTEGER }), { rev: 4, kvs: [a, b, c], count: 3 }),
    ],
  },
];
