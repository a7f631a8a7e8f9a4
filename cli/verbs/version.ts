// `version`: implemented as a verb, so that it accepts etcdctl's global flags.

import { readClientTls } from '../../common/tls/client-tls.ts';
import { versionText } from '../../common/version-text.ts';
import { askCluster } from '../cluster-call.ts';
import { badArgs } from '../exit-error.ts';
import { recordedLeases } from '../reads/node-read.ts';
import { hostReleases, memberReleases } from '../releases.ts';
import { printService } from '../service-output.ts';
import type { Session } from '../session.ts';
import { defineVerb, flag } from '../verb.ts';

export const version = defineVerb({
  name: 'version',
  usage: '[flags]',
  summary: 'prints the versions of rollcall, its API and Node.js',
  options: { cluster: flag('list the release of every member and host instead') },
  async run({ args, values, session }) {
    if (args.length > 0) throw badArgs('version command does not accept any arguments');
    if (values.cluster) await printReleases(session);
    else session.out.write(versionText());
    return 0;
  },
});

async function printReleases(session: Session): Promise<void> {
  const { members } = await askCluster(session, 'memberList', { linearizable: false });
  const all = [
    ...(await memberReleases(members, readClientTls(session.global))),
    ...hostReleases(await recordedLeases(session)),
  ];
  const rows = all.map(({ kind, name, release }) => [kind, name, release]);
  printService(session, { header: ['KIND', 'NAME', 'RELEASE'], rows, json: all });
}
