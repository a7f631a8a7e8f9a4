// `cert rotate`: asks the leader to replace the CA (server/join/rotation.ts), and shows how far it is.
// The cluster goes on if this command is interrupted.

import { digestOf } from '../../common/join/authority.ts';
import { MemberListRequest, PutRequest } from '../../common/wire/api/generated/messages.ts';
import type * as records from '../../registry/model/join-records.ts';
import { coresPrefix, hostsPrefix, rotationKey } from '../../registry/model/key-kinds.ts';
import { badArgs, ExitError, exitCodes, orExit } from '../exit-error.ts';
import { recordedLeases } from '../reads/node-read.ts';
import type { Session } from '../session.ts';
import { defineVerb, flag } from '../verb.ts';
import { readAuthority, readRecords } from './cluster-records.ts';

const lookEveryMs = 1_000;
/** The leader waits a minute for machines that do not answer, and longer in a large fleet. */
const patienceMs = 10 * 60_000;
const namedMax = 10;

export const certRotate = defineVerb({
  name: 'cert rotate',
  usage: '[flags]',
  summary: 'replaces the CA of a cluster that was started with --init, while it serves',
  details:
    'Machines that have joined get new certificates by themselves, also if they are off now. All other certificates\n' +
    'of the old CA become invalid, such as copies of the files in admin.env.',
  options: { force: flag('go on although some hosts were set up by hand, and will lose their access') },
  async run({ args, session, values: { force } }) {
    if (args.length > 0) throw badArgs('cert rotate takes no arguments');
    const { clock, out } = session;
    const old = digestOf((await readAuthority(session)).lineage[0]!);
    await refuseUnjoined(session, force);
    await orExit(session.client.put(PutRequest.create({ key: Buffer.from(rotationKey) }), session.call()));
    const endMs = clock.monotonicMs() + patienceMs;
    for (let shown = ''; clock.monotonicMs() < endMs; ) {
      await new Promise<void>((resolve) => clock.after(lookEveryMs, resolve));
      const { lineage, trusted } = await readAuthority(session);
      const newest = digestOf(lineage[0]!);
      if (newest === old) continue;
      const machines = [
        ...(await joinedMembers(session)).joined,
        ...(await readRecords<records.HostRecord>(session, hostsPrefix)),
      ];
      // A core node and the host on it have the same name.
      const count = new Set(machines.map(([name]) => name)).size;
      const behind = [...new Set(machines.filter(([, { signer }]) => signer !== newest).map(([name]) => name))];
      const line = `${count - behind.length} of ${count} machines have a certificate of the new CA\n`;
      if (line !== shown) out.write(line);
      shown = line;
      if (trusted > 1) continue;
      if (behind.length > 0) out.write(`The others get one when they return: ${listed(behind)}\n`);
      out.write('The old CA is not accepted any more.\n');
      return 0;
    }
    throw new ExitError(
      exitCodes.error,
      'the old CA is still accepted, because too few core nodes have the new one; see "rollcall doctor"',
    );
  },
});

async function joinedMembers(session: Session): Promise<{ joined: [string, records.CoreRecord][]; others: string[] }> {
  const { members } = await orExit(session.client.memberList(MemberListRequest.create(), session.call()));
  const cores = [...(await readRecords<records.CoreRecord>(session, coresPrefix))];
  const ids = new Set(cores.map(([, { memberId }]) => memberId));
  return {
    joined: cores.filter(([, { memberId }]) => members.some(({ id }) => id.toString(16) === memberId)),
    others: members.filter(({ id }) => !ids.has(id.toString(16))).map(({ id, name }) => name || id.toString(16)),
  };
}

/** They would not get a new certificate. */
async function refuseUnjoined(session: Session, isForced: boolean): Promise<void> {
  const { others } = await joinedMembers(session);
  if (others.length > 0)
    throw new ExitError(exitCodes.error, `start these core nodes with --join first: ${listed(others)}`);
  const hosts = await readRecords<records.HostRecord>(session, hostsPrefix);
  const leased = new Set((await recordedLeases(session)).map(({ node }) => node));
  const byHand = [...leased].filter((name) => !hosts.has(name));
  if (byHand.length === 0 || isForced) return;
  throw new ExitError(
    exitCodes.error,
    `these hosts have not joined, and would lose their access: ${listed(byHand)}; start them with --join, or give --force`,
  );
}

function listed(names: readonly string[]): string {
  return names.slice(0, namedMax).join(', ') + (names.length > namedMax ? ` and ${names.length - namedMax} more` : '');
}
