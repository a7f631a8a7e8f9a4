// `cert rotate`: asks the leader to replace the CA (registry/identity/upkeep.ts), and shows how far it is.
// The cluster goes on if this command is interrupted.

import { digestOf } from '../../common/join/authority.ts';
import { firstNames } from '../../common/printable-text.ts';
import { sleep } from '../../common/runtime/wait.ts';
import { PutRequest } from '../../common/wire/api/generated/messages.ts';
import type { KnownRecords } from '../../registry/identity/known-records.ts';
import { rotationReport } from '../../registry/identity/rotation-report.ts';
import { rotationKey } from '../../registry/model/key-kinds.ts';
import { badArgs, ExitError, exitCodes, orExit } from '../exit-error.ts';
import { recordedLeases } from '../reads/node-read.ts';
import type { Session } from '../session.ts';
import { defineVerb, flag } from '../verb.ts';
import { readJoinRecords, readMembers } from './cluster-records.ts';

const lookEveryMs = 1_000;
/** The leader waits a minute for machines that do not answer, and longer in a large fleet. */
const patienceMs = 10 * 60_000;
const namedMax = 10;
/** A core node that runs has heard of the retirement after so many looks. */
const lastLooksMax = 5;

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
    const before = await readJoinRecords(session);
    await refuseUnjoined(session, before, force);
    await orExit(session.client.put(PutRequest.create({ key: Buffer.from(rotationKey) }), session.call()));
    const endMs = clock.monotonicMs() + patienceMs;
    for (let shown = '', lastLooks = 0; clock.monotonicMs() < endMs; ) {
      await sleep(clock, lookEveryMs);
      const records = await readJoinRecords(session);
      const { lineage, trusted } = records.authority;
      if (digestOf(lineage[0]!) === digestOf(before.authority.lineage[0]!)) continue;
      const { behind, lenient, machines } = rotationReport(records, await readMembers(session));
      const line = `${machines - behind.length} of ${machines} machines have a certificate of the new CA\n`;
      if (line !== shown) out.write(line);
      shown = line;
      if (trusted > 1 || (lenient.length > 0 && ++lastLooks < lastLooksMax)) continue;
      if (behind.length > 0) out.write(`The others get one when they return: ${firstNames(behind, namedMax)}\n`);
      out.write('The old CA is not accepted any more.\n');
      if (lenient.length > 0)
        out.complain(
          `Warning: these core nodes accept it until they reach another one: ${firstNames(lenient, namedMax)}`,
        );
      return 0;
    }
    throw new ExitError(
      exitCodes.error,
      'the old CA is still accepted, because too few core nodes have the new one; see "rollcall doctor"',
    );
  },
});

/** They would not get a new certificate. */
async function refuseUnjoined(session: Session, records: KnownRecords, isForced: boolean): Promise<void> {
  const others = (await readMembers(session)).flatMap(({ id, name }) =>
    records.coreOf(id) ? [] : name || id.toString(16),
  );
  if (others.length > 0)
    throw new ExitError(exitCodes.error, `start these core nodes with --join first: ${firstNames(others, namedMax)}`);
  const leased = new Set((await recordedLeases(session)).map(({ node }) => node));
  const byHand = [...leased].filter((name) => !records.hosts.has(name));
  if (byHand.length === 0 || isForced) return;
  throw new ExitError(
    exitCodes.error,
    `these hosts have not joined, and would lose their access: ${firstNames(byHand, namedMax)}; start them with --join, or give --force`,
  );
}
