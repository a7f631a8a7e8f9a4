// `del`: deletes one key, or a range of keys.

import type { OptionValues } from '../../common/config/option.ts';
import { DeleteRangeRequest } from '../../common/wire/api/generated/messages.ts';
import { askCluster } from '../cluster-call.ts';
import { keyRange } from '../etcd/key-range.ts';
import { badArgs } from '../exit-error.ts';
import { defineVerb, flag } from '../verb.ts';

export const delOptions = {
  prefix: flag('all keys that begin with KEY'),
  'prev-kv': flag('print the deleted keys and values'),
  'from-key': flag('all keys from KEY on, in byte order'),
  // Without this flag, etcdctl 3.6 waits two seconds before it deletes [KEY, RANGE_END); here there
  // is no delay.
  range: flag('confirms that a range is intended (for scripts that also run newer versions of etcdctl)'),
} as const;

/** Also parses the `del` lines of a txn. */
export function delRequest(args: readonly string[], values: OptionValues<typeof delOptions>): DeleteRangeRequest {
  if (args.length === 0 || args.length > 2) {
    throw badArgs('del command needs one argument as key and an optional argument as range_end');
  }
  return DeleteRangeRequest.create({ ...keyRange(args, values), prevKv: values.prevKv });
}

export const del = defineVerb({
  name: 'del',
  usage: '[flags] KEY [RANGE_END]',
  summary: 'deletes a key or the keys from KEY up to RANGE_END',
  options: delOptions,
  async run({ args, values, session }) {
    const request = delRequest(args, values);
    session.printer.del(await askCluster(session, 'deleteRange', request));
    return 0;
  },
});
