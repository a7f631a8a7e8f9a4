// Transactions: comparisons, branches, nesting, and rejected requests.

import {
  CompareCompareResult as Is,
  CompareCompareTarget as Of,
  RequestOp,
} from '../../../common/wire/api/generated/messages.ts';
import { ask, type ContractCase, call, refused, type Step } from '../contract-case.ts';
import { compact, deleteOp, put, putOp, range, rangeOp, toTheEnd, txn, txnOp, when } from './requests.ts';

const tooMany = 'INVALID_ARGUMENT etcdserver: too many operations in txn request';
const duplicate = 'INVALID_ARGUMENT etcdserver: duplicate key given in txn request';
const keyMissing = 'INVALID_ARGUMENT etcdserver: key is not provided';

const putA: readonly Step[] = [call(put('a', '5'), { rev: 1 }), call(put('a', '5'), { rev: 2 })];

/**
 * Whether a comparison is true, either for a, at its second version, or for b, which does not
 * exist.
 */
function holds(title: string, compare: ReturnType<typeof when>, succeeded: boolean): ContractCase {
  return {
    title: `a comparison ${succeeded ? 'holds' : 'fails'}: ${title}`,
    steps: [...putA, call(txn({ compare: [compare] }), succeeded ? { rev: 2, succeeded } : { rev: 2 })],
  };
}

const comparisons: readonly ContractCase[] = [
  holds('version = 2', when('a', Of.VERSION, Is.EQUAL, { version: 2 }), true),
  holds('version > 1', when('a', Of.VERSION, Is.GREATER, { version: 1 }), true),
  holds('version > 2', when('a', Of.VERSION, Is.GREATER, { version: 2 }), false),
  holds('version < 3', when('a', Of.VERSION, Is.LESS, { version: 3 }), true),
  holds('version != 2', when('a', Of.VERSION, Is.NOT_EQUAL, { version: 2 }), false),
  holds('create_revision = 1', when('a', Of.CREATE, Is.EQUAL, { createRevision: 1 }), true),
  holds('mod_revision = 2', when('a', Of.MOD, Is.EQUAL, { modRevision: 2 }), true),
  holds('mod_revision < 2', when('a', Of.MOD, Is.LESS, { modRevision: 2 }), false),
  holds('value = 5', when('a', Of.VALUE, Is.EQUAL, { value: '5' }), true),
  holds('value > 10, by bytes', when('a', Of.VALUE, Is.GREATER, { value: '10' }), true),
  holds('lease = 0', when('a', Of.LEASE, Is.EQUAL, { lease: 0n }), true),
  holds('no key: version = 0', when('b', Of.VERSION, Is.EQUAL, { version: 0 }), true),
  holds('no key: create_revision = 0', when('b', Of.CREATE, Is.EQUAL, { createRevision: 0 }), true),
  holds('no key: version > 0', when('b', Of.VERSION, Is.GREATER, { version: 0 }), false),
  holds('no key: value = nothing', when('b', Of.VALUE, Is.EQUAL, { value: '' }), false),
  holds('no key: value != x', when('b', Of.VALUE, Is.NOT_EQUAL, { value: 'x' }), false),
  holds('nothing to compare with counts as zero', when('b', Of.VERSION, Is.EQUAL), true),
  holds('every key of a range', when('a', Of.VERSION, Is.GREATER, { version: 0, rangeEnd: toTheEnd }), true),
  holds(
    'an empty range is compared as a key that is not there',
    when('b', Of.MOD, Is.EQUAL, { modRevision: 0, rangeEnd: 'c' }),
    true,
  ),
];

const ops = (count: number): RequestOp[] => Array.from({ length: count }, (_, i) => putOp(`k${i}`, 'v'));

export const txnCases: readonly ContractCase[] = [
  ...comparisons,
  { title: 'an empty transaction succeeds', steps: [call(txn({}), { rev: 0, succeeded: true })] },
  {
    title: 'all comparisons must be true, otherwise the failure branch runs',
    steps: [
      ...putA,
      call(
        txn({
          compare: [when('a', Of.VERSION, Is.EQUAL, { version: 2 }), when('a', Of.VALUE, Is.EQUAL, { value: 'other' })],
          success: [putOp('yes', '1')],
          failure: [putOp('no', '1'), rangeOp('a')],
        }),
        {
          rev: 3,
          responses: [{ response_put: { rev: 3 } }, { response_range: { rev: 3, kvs: ['a=5 c1 m2 v2'], count: 1 } }],
        },
      ),
      call(range('yes'), { rev: 3 }),
    ],
  },
  {
    title: 'many changes create one revision, and reads see the earlier operations of the list',
    steps: [
      call(
        txn({
          success: [
            rangeOp('a'),
            putOp('a', '1'),
            rangeOp('a', { rangeEnd: toTheEnd }),
            putOp('b', '2', { prevKv: true }),
            deleteOp('c'),
            rangeOp('a', { rangeEnd: toTheEnd, countOnly: true }),
          ],
        }),
        {
          rev: 1,
          succeeded: true,
          responses: [
            { response_range: { rev: 0 } },
            { response_put: { rev: 1 } },
            { response_range: { rev: 1, kvs: ['a=1 c1 m1 v1'], count: 1 } },
            { response_put: { rev: 1 } },
            { response_delete_range: { rev: 1 } },
            { response_range: { rev: 1, count: 2 } },
          ],
        },
      ),
      call(range('a', { rangeEnd: toTheEnd }), { rev: 1, kvs: ['a=1 c1 m1 v1', 'b=2 c1 m1 v1'], count: 2 }),
    ],
  },
  {
    title: 'a transaction that changes nothing creates no revision',
    steps: [
      ...putA,
      call(txn({ success: [deleteOp('b'), rangeOp('b')] }), {
        ...{ rev: 2, succeeded: true },
        responses: [{ response_delete_range: { rev: 2 } }, { response_range: { rev: 2 } }],
      }),
    ],
  },
  {
    title: 'nested transactions run in the same revision, and compare with the state before the whole transaction',
    steps: [
      ...putA,
      call(
        txn({
          success: [
            putOp('b', '1'),
            txnOp({
              compare: [when('b', Of.VERSION, Is.EQUAL, { version: 0 })],
              success: [putOp('c', '1'), rangeOp('b')],
              failure: [putOp('d', '1')],
            }),
          ],
        }),
        {
          rev: 3,
          succeeded: true,
          responses: [
            { response_put: { rev: 3 } },
            {
              response_txn: {
                succeeded: true,
                responses: [
                  { response_put: { rev: 3 } },
                  { response_range: { rev: 3, kvs: ['b=1 c3 m3 v1'], count: 1 } },
                ],
              },
            },
          ],
        },
      ),
    ],
  },
  {
    title: 'one key cannot be put twice in a list',
    steps: [
      refused(txn({ success: [putOp('a', '1'), putOp('a', '2')] }), duplicate),
      refused(txn({ failure: [putOp('a', '1'), putOp('a', '2')] }), duplicate),
      call(range('a'), { rev: 0 }),
    ],
  },
  {
    title: 'a key cannot be put and deleted in a list',
    steps: [
      refused(txn({ success: [putOp('a', '1'), deleteOp('a')] }), duplicate),
      refused(txn({ success: [deleteOp('a', { rangeEnd: 'c' }), putOp('b', '1')] }), duplicate),
    ],
  },
  {
    title: 'a delete without an end covers a put of the list',
    steps: [refused(txn({ success: [putOp('b', '1'), deleteOp('a', { rangeEnd: toTheEnd })] }), duplicate)],
    notIn34: 'etcd overlooks deletes without an end in this check, all versions do; ours is stricter on purpose',
  },
  {
    title: 'only one branch runs, so both may put a key, even nested ones',
    steps: [
      call(txn({ success: [putOp('a', '1')], failure: [putOp('a', '2')] }), {
        ...{ rev: 1, succeeded: true, responses: [{ response_put: { rev: 1 } }] },
      }),
      call(txn({ success: [txnOp({ success: [putOp('b', '1')], failure: [putOp('b', '2')] })] }), {
        rev: 2,
        succeeded: true,
        responses: [{ response_txn: { succeeded: true, responses: [{ response_put: { rev: 2 } }] } }],
      }),
      refused(txn({ success: [putOp('c', '1'), txnOp({ success: [putOp('c', '2')] })] }), duplicate),
    ],
  },
  {
    title: 'a key may be deleted twice',
    steps: [
      ...putA,
      call(txn({ success: [deleteOp('a'), deleteOp('a')] }), {
        ...{ rev: 3, succeeded: true },
        responses: [{ response_delete_range: { rev: 3, deleted: 1 } }, { response_delete_range: { rev: 3 } }],
      }),
    ],
  },
  {
    title: 'each list may have at most 128 operations',
    steps: [
      call(txn({ success: ops(128) }), { rev: 1, succeeded: true, responses: 'any' }, { any: ['responses'] }),
      refused(txn({ success: ops(129) }), tooMany),
      refused(txn({ failure: ops(129) }), tooMany),
      refused(txn({ compare: Array.from({ length: 129 }, () => when('a', Of.VERSION, Is.EQUAL)) }), tooMany),
    ],
  },
  {
    title: 'the operations of a list reduce the limit of nested ones',
    steps: [
      refused(txn({ success: [...ops(64), txnOp({ success: ops(65) })] }), tooMany),
      refused(txn({ success: [txnOp({ success: ops(128) })] }), tooMany),
    ],
  },
  {
    title: 'every part is checked: empty keys, empty operations, contradictions, options',
    steps: [
      refused(txn({ compare: [when('', Of.VERSION, Is.EQUAL)] }), keyMissing),
      refused(txn({ success: [rangeOp('')] }), keyMissing),
      refused(txn({ failure: [deleteOp('')] }), keyMissing),
      refused(txn({ success: [txnOp({ failure: [putOp('', '')] })] }), keyMissing),
      refused(txn({ success: [RequestOp.create()] }), 'INVALID_ARGUMENT etcdserver: key not found'),
      refused(
        txn({ success: [putOp('a', '1', { ignoreValue: true })] }),
        'INVALID_ARGUMENT etcdserver: value is provided',
      ),
      refused(
        txn({ success: [putOp('a', '', { ignoreLease: true, lease: 1n })] }),
        'INVALID_ARGUMENT etcdserver: lease is provided',
      ),
    ],
  },
  {
    title: 'one refused operation undoes all of them',
    steps: [
      refused(
        txn({ success: [putOp('a', '1'), putOp('b', '', { lease: 99n })] }),
        'NOT_FOUND etcdserver: requested lease not found',
      ),
      refused(
        txn({ success: [putOp('a', '1'), putOp('b', '', { ignoreValue: true })] }),
        'INVALID_ARGUMENT etcdserver: key not found',
      ),
      refused(
        txn({ success: [putOp('a', '1'), rangeOp('b', { revision: 900 })] }),
        'OUT_OF_RANGE etcdserver: mvcc: required revision is a future revision',
      ),
      call(range('a'), { rev: 0 }),
    ],
  },
  {
    title: 'leases are attached and compared',
    steps: [
      call(ask('leaseGrant', { id: 7n, ttl: 600 }), { rev: 0, ID: 7, TTL: 600 }),
      call(txn({ success: [putOp('a', '1', { lease: 7n })] }), {
        ...{ rev: 1, succeeded: true, responses: [{ response_put: { rev: 1 } }] },
      }),
      call(txn({ compare: [when('a', Of.LEASE, Is.EQUAL, { lease: 7n })] }), { rev: 1, succeeded: true }),
      call(
        ask('leaseTimeToLive', { id: 7n, keys: true }),
        { rev: 1, ID: 7, TTL: 'any', grantedTTL: 600, keys: ['a'] },
        { any: ['TTL'] },
      ),
    ],
  },
  {
    title: 'a negative revision is the newest one, but in a transaction a compacted one',
    steps: [
      ...putA,
      call(compact(1), { rev: 2 }),
      call(range('a', { revision: -1 }), { rev: 2, kvs: ['a=5 c1 m2 v2'], count: 1 }),
      refused(
        txn({ success: [putOp('a', '6'), rangeOp('a', { revision: -1 })] }),
        'OUT_OF_RANGE etcdserver: mvcc: required revision has been compacted',
      ),
    ],
  },
  {
    title: 'a transaction can read a past revision in addition to its own changes',
    steps: [
      ...putA,
      call(txn({ success: [putOp('a', '6'), rangeOp('a', { revision: 1 }), rangeOp('a')] }), {
        rev: 3,
        succeeded: true,
        responses: [
          { response_put: { rev: 3 } },
          { response_range: { rev: 3, kvs: ['a=5 c1 m1 v1'], count: 1 } },
          { response_range: { rev: 3, kvs: ['a=6 c1 m3 v3'], count: 1 } },
        ],
      }),
    ],
  },
  {
    title: 'a range is compared key by key, and a single difference makes it fail',
    steps: [
      ...putA,
      call(put('b', '7'), { rev: 3 }),
      call(txn({ compare: [when('a', Of.VALUE, Is.GREATER, { value: '6', rangeEnd: 'c' })] }), { rev: 3 }),
      call(txn({ compare: [when('a', Of.VALUE, Is.GREATER, { value: '4', rangeEnd: 'c' })] }), {
        ...{ rev: 3, succeeded: true },
      }),
    ],
  },
];
