// Watches: which events they see, from which revision, and their other messages.

import { WatchCreateRequestFilterType as Filter, WatchRequest } from '../../../common/wire/api/generated/messages.ts';
import { ask, type ContractCase, call, hear, open, send } from '../contract-case.ts';
import {
  cancelWatch,
  compact,
  del,
  deleteOp,
  put,
  putOp,
  range,
  toTheEnd,
  txn,
  watch,
  watchProgress,
} from './requests.ts';

const every = { rangeEnd: toTheEnd };
const created = { rev: 0, created: true };

export const watchCases: readonly ContractCase[] = [
  {
    title: 'changes after the creation are seen, those of other keys are not',
    steps: [
      call(put('a', '0'), { rev: 1 }),
      open('w', watch('a')),
      hear('w', [{ rev: 1, created: true }]),
      call(put('b', '1'), { rev: 2 }),
      call(put('a', '1'), { rev: 3 }),
      call(put('a0', '1'), { rev: 4 }),
      call(del('a'), { rev: 5, deleted: 1 }),
      hear('w', [{ events: ['PUT a=1 c1 m3 v2', 'DELETE a m5'] }]),
    ],
  },
  {
    title: 'a range is watched up to its end, \\0 means all keys from there on',
    steps: [
      open('w', watch('a', { rangeEnd: 'c' })),
      hear('w', [created]),
      open('all', watch('b', every)),
      hear('all', [created]),
      call(put('a', '1'), { rev: 1 }),
      call(put('b', '2'), { rev: 2 }),
      call(put('c', '3'), { rev: 3 }),
      call(put('a', '4'), { rev: 4 }),
      hear('w', [{ events: ['PUT a=1 c1 m1 v1', 'PUT b=2 c2 m2 v1', 'PUT a=4 c1 m4 v2'] }]),
      hear('all', [{ events: ['PUT b=2 c2 m2 v1', 'PUT c=3 c3 m3 v1'] }]),
    ],
  },
  {
    title: 'an empty key with \\0 as the end means all keys',
    steps: [
      open('w', watch('', every)),
      hear('w', [created]),
      call(put('a', '1'), { rev: 1 }),
      hear('w', [{ events: ['PUT a=1 c1 m1 v1'] }]),
    ],
  },
  {
    title: 'a past start revision gives the history, inclusive, and then new events',
    steps: [
      call(put('a', '1'), { rev: 1 }),
      call(put('a', '2'), { rev: 2 }),
      call(del('a'), { rev: 3, deleted: 1 }),
      open('w', watch('a', { startRevision: 2 })),
      hear('w', [{ rev: 3, created: true }, { events: ['PUT a=2 c1 m2 v2', 'DELETE a m3'] }]),
      call(put('a', '4'), { rev: 4 }),
      hear('w', [{ events: ['PUT a=4 c4 m4 v1'] }]),
    ],
  },
  {
    title: 'a future start revision skips earlier changes',
    steps: [
      open('w', watch('a', { startRevision: 2 })),
      hear('w', [created]),
      call(put('a', '1'), { rev: 1 }),
      call(put('a', '2'), { rev: 2 }),
      hear('w', [{ events: ['PUT a=2 c1 m2 v2'] }]),
    ],
  },
  {
    title: 'a transaction’s changes come in the order of its list',
    steps: [
      call(put('z', '0'), { rev: 1 }),
      open('w', watch('\0', every)),
      hear('w', [{ rev: 1, created: true }]),
      call(
        txn({ success: [putOp('b', '1'), deleteOp('z'), putOp('a', '2')] }),
        { rev: 2, succeeded: true, responses: 'any' },
        { any: ['responses'] },
      ),
      hear('w', [{ events: ['PUT b=1 c2 m2 v1', 'DELETE z m2', 'PUT a=2 c2 m2 v1'] }]),
      open('again', watch('\0', { ...every, startRevision: 2 })),
      hear('again', [{ rev: 2, created: true }, { events: ['PUT b=1 c2 m2 v1', 'DELETE z m2', 'PUT a=2 c2 m2 v1'] }]),
    ],
  },
  {
    title: 'filters omit puts or deletions',
    steps: [
      open('puts', watch('a', { filters: [Filter.NODELETE] })),
      hear('puts', [created]),
      open('deletions', watch('a', { filters: [Filter.NOPUT] })),
      hear('deletions', [created]),
      open('nothing', watch('a', { filters: [Filter.NOPUT, Filter.NODELETE] })),
      hear('nothing', [created]),
      call(put('a', '1'), { rev: 1 }),
      call(del('a'), { rev: 2, deleted: 1 }),
      call(put('a', '2'), { rev: 3 }),
      call(del('a'), { rev: 4, deleted: 1 }),
      hear('puts', [{ events: ['PUT a=1 c1 m1 v1', 'PUT a=2 c3 m3 v1'] }]),
      hear('deletions', [{ events: ['DELETE a m2', 'DELETE a m4'] }]),
      send('nothing', watchProgress()),
      hear('nothing', [{ rev: 4, watch_id: -1 }]),
    ],
  },
  {
    title: 'prev_kv is the key-value pair before each event, live and from history',
    steps: [
      open('w', watch('a', { prevKv: true })),
      hear('w', [created]),
      call(put('a', '1'), { rev: 1 }),
      call(put('a', '2'), { rev: 2 }),
      call(del('a'), { rev: 3, deleted: 1 }),
      call(put('a', '4'), { rev: 4 }),
      hear('w', [
        {
          events: [
            'PUT a=1 c1 m1 v1',
            'PUT a=2 c1 m2 v2 was a=1 c1 m1 v1',
            'DELETE a m3 was a=2 c1 m2 v2',
            'PUT a=4 c4 m4 v1',
          ],
        },
      ]),
      open('past', watch('a', { prevKv: true, startRevision: 2 })),
      hear('past', [
        { rev: 4, created: true },
        { events: ['PUT a=2 c1 m2 v2 was a=1 c1 m1 v1', 'DELETE a m3 was a=2 c1 m2 v2', 'PUT a=4 c4 m4 v1'] },
      ]),
    ],
  },
  {
    title: 'many watches share a stream, with ids that start at 0',
    steps: [
      open('w', watch('a'), watch('b')),
      hear('w', [created, { rev: 0, watch_id: 1, created: true }]),
      call(put('b', '1'), { rev: 1 }),
      hear('w', [{ watch_id: 1, events: ['PUT b=1 c1 m1 v1'] }]),
      call(put('a', '2'), { rev: 2 }),
      hear('w', [{ events: ['PUT a=2 c2 m2 v1'] }]),
    ],
  },
  {
    title: 'a client may choose ids; one in use is refused, and the stream continues',
    steps: [
      open('w', watch('a', { watchId: 7 })),
      hear('w', [{ rev: 0, watch_id: 7, created: true }]),
      send('w', watch('b', { watchId: 7 })),
      hear('w', [
        {
          ...{ rev: 0, watch_id: -1, created: true, canceled: true },
          cancel_reason: 'mvcc: duplicate watch ID provided on the WatchStream',
        },
      ]),
      call(put('b', '1'), { rev: 1 }),
      call(put('a', '2'), { rev: 2 }),
      hear('w', [{ watch_id: 7, events: ['PUT a=2 c2 m2 v1'] }]),
    ],
  },
  {
    title: 'a cancelled watch is silent; its id may be used again',
    steps: [
      open('w', watch('a', { watchId: 3 })),
      hear('w', [{ rev: 0, watch_id: 3, created: true }]),
      send('w', cancelWatch(3)),
      hear('w', [{ rev: 0, watch_id: 3, canceled: true }]),
      call(put('a', '1'), { rev: 1 }),
      send('w', watch('a', { watchId: 3 })),
      hear('w', [{ rev: 1, watch_id: 3, created: true }]),
      call(put('a', '2'), { rev: 2 }),
      hear('w', [{ watch_id: 3, events: ['PUT a=2 c1 m2 v2'] }]),
    ],
  },
  {
    title: 'cancelling an unknown watch has no response, and neither has an empty request',
    steps: [
      open('w', cancelWatch(99)),
      send('w', ask('watch', WatchRequest.create())),
      send('w', watch('a')),
      hear('w', [created]),
    ],
  },
  {
    title: 'an empty range is refused, and the stream continues',
    steps: [
      open('w', watch('b', { rangeEnd: 'a' })),
      hear('w', [
        { rev: 0, watch_id: -1, created: true, canceled: true, cancel_reason: 'mvcc: watcher range is empty' },
      ]),
      send('w', watch('a')),
      hear('w', [created]),
    ],
  },
  {
    title: 'a compacted start revision ends the watch, with the revision to start from',
    steps: [
      call(put('a', '1'), { rev: 1 }),
      call(put('a', '2'), { rev: 2 }),
      call(put('a', '3'), { rev: 3 }),
      call(compact(3), { rev: 3 }),
      open('w', watch('a', { startRevision: 1 })),
      hear('w', [
        { rev: 3, created: true },
        { canceled: true, compact_revision: 3 },
      ]),
      open('at', watch('a', { startRevision: 3 })),
      hear('at', [{ rev: 3, created: true }, { events: ['PUT a=3 c1 m3 v3'] }]),
    ],
  },
  {
    title: 'progress on demand is for the whole stream, and comes after its events',
    steps: [
      open('w', watch('a')),
      hear('w', [created]),
      call(put('a', '1'), { rev: 1 }),
      hear('w', [{ events: ['PUT a=1 c1 m1 v1'] }]),
      call(put('b', '1'), { rev: 2 }),
      send('w', watchProgress()),
      hear('w', [{ rev: 2, watch_id: -1 }]),
    ],
  },
  {
    title: 'values of a mebibyte arrive in fragments',
    steps: [
      call(put('a', 'x'.repeat(700_000)), { rev: 1 }),
      call(put('b', 'y'.repeat(700_000)), { rev: 2 }),
      call(put('c', 'z'.repeat(700_000)), { rev: 3 }),
      open('w', watch('a', { ...every, startRevision: 1, fragment: true })),
      hear('w', [
        { rev: 3, created: true },
        {
          events: [
            `PUT a=${'x'.repeat(700_000)} c1 m1 v1`,
            `PUT b=${'y'.repeat(700_000)} c2 m2 v1`,
            `PUT c=${'z'.repeat(700_000)} c3 m3 v1`,
          ],
        },
      ]),
    ],
  },
  {
    title: 'a put is seen by a read before or with its event',
    steps: [
      open('w', watch('a')),
      hear('w', [created]),
      call(put('a', '1'), { rev: 1 }),
      hear('w', [{ events: ['PUT a=1 c1 m1 v1'] }]),
      call(range('a', { serializable: true }), { rev: 1, kvs: ['a=1 c1 m1 v1'], count: 1 }),
    ],
  },
  {
    title: 'a negative start revision counts as compacted',
    steps: [
      open('w', watch('a', { startRevision: -1 })),
      hear('w', [
        {
          ...{ rev: 0, watch_id: -1, created: true, canceled: true },
          cancel_reason: 'etcdserver: mvcc: required revision has been compacted',
        },
      ]),
    ],
    notIn34: 'etcd 3.4 confirms such a watch first',
  },
  {
    title: 'the expiry of a lease causes delete events',
    steps: [
      call(ask('leaseGrant', { id: 7n, ttl: 2 }), { rev: 0, ID: 7, TTL: 2 }),
      call(put('a', '1', { lease: 7n }), { rev: 1 }),
      open('w', watch('a', { prevKv: true })),
      hear('w', [{ rev: 1, created: true }]),
      hear('w', [{ events: ['DELETE a m2 was a=1 c1 m1 v1 l7'] }]),
      call(ask('leaseTimeToLive', { id: 7n }), { rev: 2, ID: 7, TTL: -1 }),
    ],
  },
];
