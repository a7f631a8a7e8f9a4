// Random watches for the model tests: few keys, small revisions and few ids, so that they affect
// each other and match the changes.

import {
  WatchCancelRequest,
  WatchCreateRequest,
  WatchProgressRequest,
  WatchRequest,
} from '../../../common/wire/api/generated/messages.ts';
import fc from '../../harness/fast-check.ts';

const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');

export const watchCreation: fc.Arbitrary<WatchRequest> = fc
  .record({
    key: fc.constantFrom('', 'a', 'a', 'ab', 'b', 'c', '\u00ff').map(bytes),
    rangeEnd: fc.constantFrom('', '', '\0', '\0', 'b', 'd', 'a').map(bytes),
    startRevision: fc.oneof(fc.constant(0), fc.integer({ min: 1, max: 24 })),
    prevKv: fc.boolean(),
    fragment: fc.boolean(),
    filters: fc.constantFrom<number[]>([], [], [], [0], [1], [0, 1]),
    watchId: fc.constantFrom(0, 0, 0, 1, 2),
  })
  .map((fields) => WatchRequest.create({ createRequest: WatchCreateRequest.create(fields) }));

const cancellation = fc
  .nat({ max: 3 })
  .map((watchId) => WatchRequest.create({ cancelRequest: WatchCancelRequest.create({ watchId }) }));
const progress = fc.constant(WatchRequest.create({ progressRequest: WatchProgressRequest.create() }));

export const watchRequest: fc.Arbitrary<WatchRequest> = fc.oneof(
  { weight: 5, arbitrary: watchCreation },
  { weight: 1, arbitrary: cancellation },
  { weight: 2, arbitrary: progress },
);
