// Lets a node keep the id that it had in Consul. While the host forwards to Consul, it takes the id from the
// bridge's copy of its node, and saves it, because that copy goes with Consul's agent.

import { outgoingCall } from '../common/client/outgoing-call.ts';
import { prefixRange } from '../common/client/prefix-range.ts';
import { objectIn } from '../common/runtime/json-in.ts';
import { Task, type TaskEnvironment } from '../common/runtime/tasks/task.ts';
import { isUuid } from '../common/runtime/uuid.ts';
import { RangeRequest } from '../common/wire/api/generated/messages.ts';
import type { Service } from '../common/wire/api/generated/service.ts';
import { readKeys } from '../registry/publish/record-calls.ts';
import { parseNodeValue } from '../registry/records/nodes/node.ts';
import { copiedNodes, syncListPrefix, syncPrefix, syncRecords } from '../registry/records/sync/sync-records.ts';
import type { DataFiles } from './store/data-files.ts';

const fileName = 'node-id.json';
const timeoutMs = 5_000;
const syncsMax = 100;
/** The bridge may start after the host. A host that never ran Consul stops looking. */
const pausesMs: readonly number[] = [2_000, 10_000, 60_000, 300_000];

export interface FormerIdOptions extends TaskEnvironment {
  readonly service: Service;
  readonly node: string;
  readonly files: DataFiles | undefined;
  readonly onId: (id: string) => void;
}

/** Undefined if the directory has none for this name. */
export async function savedNodeId(files: DataFiles | undefined, node: string): Promise<string | undefined> {
  const saved = objectIn(await files?.read(fileName)) ?? {};
  return saved.node === node && isUuid(String(saved.id)) ? String(saved.id) : undefined;
}

/** The caller stops the task. */
export function lookForFormerId(options: FormerIdOptions): Task {
  const { files, log, node, onId, service } = options;
  const pauses = [...pausesMs];
  const run = async (): Promise<number | undefined> => {
    const id = await copiedId(service, node);
    if (id === undefined) return pauses.shift();
    await files?.write(fileName, `${JSON.stringify({ node, id })}\n`);
    log.info('this node keeps the id that it has in Consul', { id });
    onId(id);
    return undefined;
  };
  const task = new Task(options, { name: 'find the id of this node in Consul', run });
  task.want();
  return task;
}

/** Reads one key of each sync to learn its name, so the size of the fleet does not matter. */
async function copiedId(service: Service, node: string): Promise<string | undefined> {
  const { key: start, rangeEnd } = syncRecords.range;
  const keys: string[] = [];
  for (let key = start; keys.length < syncsMax;) {
    const request = RangeRequest.create({ key, rangeEnd, limit: 1, keysOnly: true });
    const [first] = (await service.range(request, outgoingCall({ timeoutMs }))).kvs;
    if (first === undefined) break;
    const [sync = ''] = syncRecords.nameOf(first.key).split('/');
    keys.push(syncListPrefix(sync, copiedNodes) + node);
    key = prefixRange(syncPrefix(sync)).rangeEnd;
  }
  return [...(await readKeys(service, keys)).values()]
    .map(({ value }) => parseNodeValue(value, node))
    .map((parsed) => ('node' in parsed ? (parsed.node.external?.id ?? '') : ''))
    .find(isUuid);
}
