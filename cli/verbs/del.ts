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
  range: flag('all keys from KEY up to RANGE_END'),
} as const;

/** Also parses the `del` lines of a txn. */
export function delRequest(args: readonly string[], values: OptionValues<typeof delOptions>): DeleteRangeRequest {
  if (args.length === 0 || args.length > 2) {
    throw badArgs('del command needs one argument as key and an optional argument as range_end');
  }
  const range = keyRange(args, values);
  // `del a b` reads like the deletion of two keys.
  if (args[1] && !values.range) {
    throw badArgs(
      'del with two keys deletes every key between them: add --range for that, or delete each key by itself',
    );
  }
  return DeleteRangeRequest.create({ ...range, prevKv: values.prevKv });
}

export const del = defineVerb({
  name: 'del',
  usage: '[flags] KEY [RANGE_END]',
  summary: 'deletes a key, or with --range the keys from KEY up to RANGE_END',
  options: delOptions,
  async run({ args, values, session }) {
    const request = delRequest(args, values);
    session.printer.del(await askCluster(session, 'deleteRange', request));
    return 0;
  },
});
