// `snapshot status`: summarizes a snapshot file in the formats of etcdutl. Needs only the file.

import { unreachable } from '../../common/runtime/assert.ts';
import type { SnapshotStatus } from '../../common/snapshot/snapshot-status.ts';
import { readSnapshotStatus } from '../etcd/backup-directory.ts';
import { badArgs, orExit } from '../exit-error.ts';
import { sizeText } from '../format/go-number.ts';
import { textTable } from '../format/text-table.ts';
import { type OutputFormat, unsupported } from '../printers/printer.ts';
import { defineVerb, noOptions } from '../verb.ts';

export const snapshotStatus = defineVerb({
  name: 'snapshot status',
  usage: 'FILE',
  summary: 'shows hash, revision, number of keys and size of a snapshot file',
  options: noOptions,
  async run({ args, session }) {
    const [path, ...others] = args;
    if (path === undefined || others.length > 0) throw badArgs('snapshot status requires exactly one argument');
    const status = await orExit(readSnapshotStatus(path));
    session.out.write(statusText(status, session.printer.format));
    return 0;
  },
});

function statusText(status: SnapshotStatus, format: OutputFormat): string {
  const { hash, revision, totalKeys, totalBytes, version } = status;
  const cells = [hash.toString(16), String(revision), String(totalKeys), sizeText(totalBytes), version];
  switch (format) {
    case 'simple':
      return `${cells.join(', ')}\n`;
    case 'table':
      return textTable(['hash', 'revision', 'total keys', 'total size', 'version'], [cells]);
    case 'json':
      return `{"hash":${hash},"revision":${revision},"totalKey":${totalKeys},"totalSize":${totalBytes},"version":${JSON.stringify(version)}}\n`;
    case 'fields':
      return `"Hash" : ${hash}\n"Revision" : ${revision}\n"Keys" : ${totalKeys}\n"Size" : ${totalBytes}\n"Version" : ${version}\n`;
    case 'protobuf':
      return unsupported(format)();
    default:
      return unreachable(format);
  }
}
