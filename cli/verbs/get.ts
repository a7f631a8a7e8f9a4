// `get`: reads one key, or a range of keys.

import { consumeStream, type StreamHandle } from '../../common/client/service-stream.ts';
import type { OptionValues } from '../../common/config/option.ts';
import {
  RangeRequest,
  RangeResponse,
  type RangeStreamResponse,
  RangeRequestSortOrder as SortOrder,
  RangeRequestSortTarget as SortTarget,
} from '../../common/wire/api/generated/messages.ts';
import { askCluster } from '../cluster-call.ts';
import { keyRange } from '../etcd/key-range.ts';
import { badArgs, ExitError, exitCodes, orExit } from '../exit-error.ts';
import type { Session } from '../session.ts';
import { defineVerb, flag, integerFlag, textFlag } from '../verb.ts';

export const getOptions = {
  consistency: textFlag('l', 'l|s', 'linearizable (l) or serializable (s)'),
  order: textFlag('', 'ASCEND|DESCEND', 'order of the results'),
  'sort-by': textFlag('', 'TARGET', 'CREATE, KEY, MODIFY, VALUE or VERSION'),
  limit: integerFlag('maximum number of results; 0 means all'),
  prefix: flag('all keys that begin with KEY'),
  'from-key': flag('all keys from KEY on, in byte order'),
  rev: integerFlag('read the store as of this revision'),
  'keys-only': flag('keys without values'),
  'count-only': flag('the number of keys only'),
  'print-value-only': flag('values without keys (simple format)'),
  'min-create-rev': integerFlag('keys created at this revision or later'),
  'max-create-rev': integerFlag('keys created at this revision or earlier'),
  'min-mod-rev': integerFlag('keys changed at this revision or later'),
  'max-mod-rev': integerFlag('keys changed at this revision or earlier'),
  stream: flag('ask the server to send the range in parts (etcd 3.7)'),
} as const;

const orders: Readonly<Record<string, number>> = {
  '': SortOrder.NONE,
  ASCEND: SortOrder.ASCEND,
  DESCEND: SortOrder.DESCEND,
};
const targets: Readonly<Record<string, number>> = {
  '': SortTarget.KEY,
  CREATE: SortTarget.CREATE,
  KEY: SortTarget.KEY,
  MODIFY: SortTarget.MOD,
  VALUE: SortTarget.VALUE,
  VERSION: SortTarget.VERSION,
};

/** Also parses the `get` lines of a txn. */
export function getRequest(args: readonly string[], values: OptionValues<typeof getOptions>): RangeRequest {
  if (args.length === 0) {
    throw badArgs('get command needs one argument as key and an optional argument as range_end');
  }
  if (values.keysOnly && values.countOnly) {
    throw badArgs('`--keys-only` and `--count-only` cannot be set at the same time, choose one');
  }
  if (values.consistency !== 'l' && values.consistency !== 's') {
    throw new ExitError(exitCodes.badFeature, `unknown consistency flag ${JSON.stringify(values.consistency)}`);
  }
  let sortOrder = orders[values.order.toUpperCase()];
  const sortTarget = targets[values.sortBy.toUpperCase()];
  if (sortOrder === undefined) throw new ExitError(exitCodes.badFeature, `bad sort order ${values.order}`);
  if (sortTarget === undefined) throw new ExitError(exitCodes.badFeature, `bad sort target ${values.sortBy}`);
  checkBounds('CreateRev', values.minCreateRev, values.maxCreateRev);
  checkBounds('ModRev', values.minModRev, values.maxModRev);
  // The keys are in ascending order anyway, so the server need not sort them again
  // (clientv3.WithSort).
  if (sortOrder === SortOrder.ASCEND && sortTarget === SortTarget.KEY) sortOrder = SortOrder.NONE;
  return RangeRequest.create({
    ...keyRange(args, values),
    sortOrder,
    sortTarget,
    limit: values.limit,
    revision: Math.max(0, values.rev),
    serializable: values.consistency === 's',
    keysOnly: values.keysOnly,
    countOnly: values.countOnly,
    minCreateRevision: Math.max(0, values.minCreateRev),
    maxCreateRevision: Math.max(0, values.maxCreateRev),
    minModRevision: Math.max(0, values.minModRev),
    maxModRevision: Math.max(0, values.maxModRev),
  });
}

function checkBounds(name: 'CreateRev' | 'ModRev', min: number, max: number): void {
  if (max <= 0 || min <= max) return;
  throw new ExitError(exitCodes.badFeature, `getMin${name}(=${min}) > getMax${name}(=${max})`);
}

export const get = defineVerb({
  name: 'get',
  usage: '[flags] KEY [RANGE_END]',
  summary: 'gets a key or a range of keys',
  options: getOptions,
  async run({ args, values, session }) {
    const { printer } = session;
    const request = getRequest(args, values);
    const response = await orExit(
      values.stream ? rangeByStream(session, request) : session.client.range(request, session.call()),
    );
    if (values.countOnly && printer.format !== 'fields') {
      throw badArgs('--count-only is only for `--write-out=fields`');
    }
    if (values.printValueOnly && printer.format !== 'simple') {
      throw badArgs('print-value-only is only for `--write-out=simple`');
    }
    printer.get(response, values.printValueOnly);
    if (response.count === 0 && session.out.terminals?.stdout && session.out.terminals.stderr)
      await hintAtKv(session, request.key);
    return 0;
  },
});

/** People look for Consul's keys here. The hint is a courtesy, so its failure is none of the command. */
async function hintAtKv(session: Session, key: Buffer): Promise<void> {
  const { kvRecords } = await import('../../registry/records/kv/kv-records.ts');
  const request = { key: Buffer.concat([Buffer.from(kvRecords.prefix), key]), countOnly: true, serializable: true };
  const found = await askCluster(session, 'range', request).catch(() => undefined);
  if (found?.count) session.out.complain(`Note: Consul's KV has a key of this name; "rollcall kv get" reads it`);
}

/**
 * Reads a range with RangeStream (etcd 3.7) and merges its parts as protobuf merges messages: lists are appended; for
 * other fields, the last value that is not zero counts.
 */
function rangeByStream({ client, global }: Session, request: RangeRequest): Promise<RangeResponse> {
  return new Promise((resolve, reject) => {
    const whole = RangeResponse.create();
    const handle: StreamHandle<RangeRequest> = consumeStream(
      (call, out) => client.rangeStream(call, out),
      { timeoutMs: global.commandTimeout, peer: 'cli' },
      {
        message({ rangeResponse: part }: RangeStreamResponse) {
          if (part === undefined) return;
          whole.header = part.header ?? whole.header;
          for (const kv of part.kvs) whole.kvs.push(kv);
          whole.more ||= part.more;
          whole.count = part.count === 0 ? whole.count : part.count;
        },
        end(error) {
          if (error === undefined) resolve(whole);
          else reject(error);
        },
      },
    );
    handle.send(RangeRequest.create(request));
    handle.endSending();
  });
}
