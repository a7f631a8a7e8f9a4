// Puts an instance under a new key, because its name, address or port has changed. If the process is
// drained, the new key gets a mark first. The put fails if a drain begins or ends meanwhile, so a drained
// process is never returned in between.

import { retryOnConflict } from '../../common/client/conflicts.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { eachKey } from '../../common/client/pages.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { copyOfKeyValue } from '../../common/client/watch/event-copy.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { isOlder, isUnchanged, put, remove } from '../../common/wire/api/txn.ts';
import { covers, drainedKey, drainedPrefix, parseMark, withMarkHint } from '../records/drains/drained-instances.ts';
import { noteOperation, withOptionalNote } from '../records/journal/change-note.ts';
import { parseInstance, parseKey } from '../records/layouts/key-layout.ts';
import { leaseLike } from './mark-calls.ts';
import { type PutOutcome, putIf, type RecordPut } from './record-calls.ts';

const attemptsMax = 5;
const call = (): ReturnType<typeof outgoingCall> => outgoingCall({ timeoutMs: 5_000 });

/** Undefined unless both keys are those of instances. */
export async function putSuccessor(
  service: Service,
  record: RecordPut,
  formerKey: string,
): Promise<PutOutcome | undefined> {
  const [parsed, place] = [parseInstance(record.key, record.value), parseKey(formerKey)];
  if (!('instance' in parsed) || place.kind !== 'instance') return undefined;
  const { instance } = parsed;
  const former = { ...instance, service: place.service, slot: place.id };
  const [marks, ownKey] = [prefixRange(drainedPrefix(former.service)), drainedKey(instance.service, instance.slot)];
  let carried = 0;
  const exhausted = (): Error => new Error(`the drains of ${former.service} keep changing`);
  return retryOnConflict({ attemptsMax, exhausted }, async () => {
    let found: m.KeyValue | undefined;
    let hasOwn = false;
    const revision = await eachKey(
      (request) => service.range(request, call()),
      marks,
      (kv) => {
        const mark = parseMark(kv);
        hasOwn ||= String(kv.key) === ownKey;
        if (mark === undefined || String(kv.key) === ownKey || !covers(mark, former)) return;
        if (kv.modRevision > (found?.modRevision ?? 0)) found = copyOfKeyValue(kv);
      },
    );
    if (found !== undefined && found.modRevision !== carried) {
      const success = [put(ownKey, found.value, await leaseLike(service, found))];
      const compare = [isUnchanged(found.key, found.modRevision)];
      const why = `its drain was carried over from ${former.service}/${former.slot}`;
      const note = noteOperation(instance.node, { by: `agent on ${instance.node}`, why });
      const { succeeded } = await withOptionalNote(note, (notes) =>
        service.txn(m.TxnRequest.create({ compare, success: [...success, ...notes] }), call()),
      );
      if (succeeded) carried = found.modRevision;
      return undefined;
    }
    // The drain was taken back before anybody could know the new key.
    if (found === undefined && carried > 0)
      await service.txn(m.TxnRequest.create({ success: [remove(ownKey)] }), call());
    const value = found !== undefined || hasOwn ? withMarkHint(record.value) : record.value;
    const unchanged = [marks, record.key].map((keys) => isOlder(keys, revision + 1));
    return putIf(service, { ...record, value }, ...unchanged);
  });
}
