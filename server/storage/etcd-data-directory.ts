// Recognizes an etcd data directory by its files, and refuses it with the commands that migrate it.

import { join } from 'node:path';
import { shellWord } from '../../common/shell-word.ts';

/** Settings of the refused server; they are filled into the suggested commands. */
export interface EtcdMove {
  readonly name: string;
  /** `name=url,…`; undefined if the members are found through discovery. */
  readonly initialCluster: string | undefined;
  readonly initialClusterToken: string;
  readonly advertisePeerUrls: readonly string[];
  readonly advertiseClientUrls: readonly string[];
}

/** `wal` and `snap` are the file names in `member/wal` and `member/snap`. */
export function isEtcdMember(wal: readonly string[], snap: readonly string[]): boolean {
  return snap.includes('db') || wal.some((name) => name.endsWith('.wal'));
}

/** The error message, in one line. `root` is the directory's full path. */
export function etcdRefusal(root: string, move: EtcdMove): string {
  const target = `${root}.rollcall`;
  const file = `${root}.db`;
  const save = ['etcdctl', '--endpoints', move.advertiseClientUrls[0] ?? 'URL', 'snapshot', 'save', file];
  const flags = {
    '--data-dir': target,
    '--name': move.name,
    '--initial-cluster': move.initialCluster ?? 'NAME=URL,…',
    '--initial-cluster-token': move.initialClusterToken,
    '--initial-advertise-peer-urls': move.advertisePeerUrls.join(','),
  };
  const restore = ['rollcall', 'snapshot', 'restore', file, ...Object.entries(flags).flat()];
  return (
    `${root} is the data directory of an etcd member, which rollcall does not read in place. While etcd runs: ` +
    `"${commandLine(save)}"; then stop it, "${commandLine(restore)}", and start rollcall with --data-dir ${target}. ` +
    `(Once etcd has stopped cleanly, ${join(root, 'member', 'snap', 'db')} with --skip-hash-check does for the file.)`
  );
}

function commandLine(words: readonly string[]): string {
  return words.map(shellWord).join(' ');
}
