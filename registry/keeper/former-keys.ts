// Finds out whether a new key belongs to an instance that was registered already. An agent that
// changes an address or a port writes the new key before it deletes the old one, so the changes alone
// show that too late for succession.ts.

import { prefixRange } from '../../common/client/prefix-range.ts';
import { RangeRequest } from '../../common/wire/api/generated/messages.ts';
import type { Instance } from '../records/instances/instance.ts';
import { identityOfKey } from '../records/layouts/instance-slot.ts';
import { parseInstance } from '../records/layouts/key-layout.ts';
import { Evidence } from './evidence.ts';
import { keeperCall, type TermContext } from './keeper-calls.ts';
import type { NewKey, Succession } from './succession.ts';

/** Brief, because decisions about other services wait. */
const evidenceMs = 1_000;
/** Only cloned machines have more than two keys for one identity. */
const keysMax = 10;

/** Without an answer of the cluster, a key does not count as new, so the holds stay. Never rejects. */
export async function readFormerKeys(succession: Succession, context: TermContext): Promise<void> {
  const newKeys = succession.newKeys();
  if (newKeys.length === 0) return;
  const evidence = new Evidence(context, evidenceMs);
  const formers = await Promise.all(
    newKeys.map((newKey) => evidence.ask(() => formerOf(newKey, context)).catch(() => newKey.instance)),
  );
  evidence.close('cannot find out whether new instances take the place of held ones');
  for (const [at, newKey] of newKeys.entries()) succession.wasBefore(newKey, formers[at]);
}

async function formerOf({ key, revision }: NewKey, { prefix, service }: TermContext): Promise<Instance | undefined> {
  const identity = identityOfKey(key)!;
  const request = RangeRequest.create({ ...prefixRange(identity), revision, limit: keysMax });
  const { kvs } = await service.range(request, keeperCall());
  const kv = kvs.find((it) => it.createRevision < revision && identityOfKey(it.key.toString()) === identity);
  const parsed = kv && parseInstance(kv.key, kv.value, prefix);
  return parsed !== undefined && 'instance' in parsed ? parsed.instance : undefined;
}
