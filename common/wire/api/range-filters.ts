// Which keys the revision filters of a range request let through.

import type { KeyValue, RangeRequest } from './generated/messages.ts';

export function passesFilters(kv: Pick<KeyValue, 'createRevision' | 'modRevision'>, request: RangeRequest): boolean {
  return (
    (request.maxModRevision === 0 || kv.modRevision <= request.maxModRevision) &&
    (request.minModRevision === 0 || kv.modRevision >= request.minModRevision) &&
    (request.maxCreateRevision === 0 || kv.createRevision <= request.maxCreateRevision) &&
    (request.minCreateRevision === 0 || kv.createRevision >= request.minCreateRevision)
  );
}
