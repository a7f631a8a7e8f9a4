// `snapshot restore`: creates a data directory for `rollcall server` from a snapshot of rollcall or
// etcd. The flags are etcdutl's; server code does the work (see RestoreSnapshot). With --online, it
// writes the snapshot's keys to a running cluster instead (../restore/).

import type { RestoreReport } from '../../common/snapshot/restore.ts';
import { badArgs, orExit } from '../exit-error.ts';
import { offlineWarning } from '../restore/acl-mode.ts';
import { restoreOnline } from '../restore/online-restore.ts';
import { defineVerb, flag, integerFlag, textFlag } from '../verb.ts';

const defaultPeerUrl = 'http://localhost:2380';

const onlineOptions = {
  online: flag('write the keys to the running cluster, instead of creating a data directory'),
  prefix: textFlag('', 'PREFIX', 'with --online: restore and delete only keys with this prefix'),
  'dry-run': flag('with --online: list every change, and make none'),
  yes: flag('with --online: do not ask; required without a terminal to delete keys or change routing'),
} as const;

const offlineOptions = {
  'data-dir': { ...textFlag('', 'DIR', 'the data directory to create'), defaultText: '<name>.rollcall' },
  'wal-dir': { ...textFlag('', 'DIR', 'the directory for its log'), defaultText: '<data-dir>/member/wal' },
  name: textFlag('default', 'NAME', 'name of this member'),
  'initial-cluster': textFlag(`default=${defaultPeerUrl}`, 'NAME=URL,…', 'the members of the new cluster'),
  'initial-cluster-token': textFlag('etcd-cluster', 'TOKEN', 'token from which the ids of the new cluster are derived'),
  'initial-advertise-peer-urls': textFlag(defaultPeerUrl, 'URL,…', "this member's peer URLs"),
  'skip-hash-check': flag("accept a file without the hash at its end (a file from etcd's data directory has none)"),
  'bump-revision': {
    ...integerFlag('number to add to the newest revision; 0 keeps it, but clients may miss the restore'),
    defaultText: 'more than any client has seen',
  },
  'mark-compacted': flag('accepted for compatibility with etcdutl; a raised revision always counts as compacted'),
  'initial-memory-map-size': integerFlag('accepted for compatibility with etcdutl; has no effect'),
} as const;

export const snapshotRestore = defineVerb({
  name: 'snapshot restore',
  usage: 'FILE [flags]',
  summary: 'restores a snapshot into a running cluster, or creates a data directory from it',
  details: [
    'With --online, keys get the values that they have in the snapshot, and keys that it lacks are deleted.',
    'Keys with a lease, locks, newer registrations, members and users stay as they are.',
    'So do ACLs, except with --prefix /rollcall/acl/, and intentions, except with --prefix /rollcall/routing/intentions/.',
  ].join('\n'),
  options: { ...onlineOptions, ...offlineOptions },
  async run({ args, values, given, session }) {
    const [file, ...others] = args;
    if (file === undefined || others.length > 0) throw badArgs('snapshot restore requires exactly one argument');
    const misplaced = Object.keys(values.online ? offlineOptions : onlineOptions).find(
      (name) => name !== 'online' && given.has(name),
    );
    if (misplaced !== undefined) {
      throw badArgs(`--${misplaced} ${values.online ? 'cannot be used with' : 'requires'} --online`);
    }
    if (values.online) return orExit(restoreOnline(session, { file, ...values }));
    if (values.bumpRevision < 0) throw badArgs(`--bump-revision: ${values.bumpRevision} is below zero`);
    const bumpRevision = given.has('bump-revision') ? values.bumpRevision : undefined;
    if (bumpRevision === 0 && values.markCompacted)
      throw badArgs('--mark-compacted does not go with --bump-revision 0');
    const report = await orExit(session.restoreSnapshot({ file, ...values, bumpRevision }));
    // To stderr, where etcdutl writes its log.
    const ofAcls = (await orExit(offlineWarning(file))) ?? [];
    for (const warning of report.warnings.concat(ofAcls)) session.out.complain(`Warning: ${warning}`);
    session.out.complain(summary(report));
    return 0;
  },
});

function summary(report: RestoreReport): string {
  const { dataDir, memberId, clusterId, revision, compactRevision, changes, leases, users, roles } = report;
  const auth = users + roles > 0 ? `, ${users} users, ${roles} roles` : '';
  const compacted = compactRevision > 0 ? ` (compacted at ${compactRevision})` : '';
  return (
    `Restored revision ${revision}${compacted}, ${changes} key changes, ${leases} leases${auth} ` +
    `to ${dataDir} as member ${memberId.toString(16)} of cluster ${clusterId.toString(16)}`
  );
}
