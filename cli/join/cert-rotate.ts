// `cert rotate`: asks the leader to replace the CA (access/identity/upkeep.ts), and shows how far it is.
// The cluster goes on if this command is interrupted.

import { handMadeMax, stillInUse } from '../../access/identity/hand-made.ts';
import type { KnownRecords } from '../../access/identity/known-records.ts';
import { rotationReport } from '../../access/identity/rotation-report.ts';
import { digestOf } from '../../access/trust/authority.ts';
import { firstNames } from '../../common/printable-text.ts';
import { sleep } from '../../common/runtime/wait.ts';
import { type Authority, handMadeRecord, rotationRecord } from '../../registry/records/access/join-records.ts';
import { storeOf } from '../cluster-call.ts';
import { badArgs, ExitError, exitCodes } from '../exit-error.ts';
import { goQuote } from '../format/go-quote.ts';
import { recordedLeases } from '../reads/node-read.ts';
import type { Session } from '../session.ts';
import { defineVerb, flag } from '../verb.ts';
import { readJoinRecords, readMembers } from './cluster-records.ts';

const lookEveryMs = 1_000;
/** Each look reads the records of all hosts. */
const lookPerHostMs = 2;
/** The leader waits a minute for machines that do not answer, and twice the time over which hosts spread. */
const rotationTimeoutMs = 10 * 60_000;
const namedMax = 10;
/** A core node that runs has heard of the retirement after so many looks. */
const lastLooksMax = 5;

export const certRotate = defineVerb({
  name: 'cert rotate',
  usage: '[flags]',
  summary: 'replaces the CA of a cluster that was started with --init, while it serves',
  details:
    'Machines that have joined get new certificates by themselves, also if they are off now. All other certificates\n' +
    'of the old CA become invalid, such as copies of the files in admin.env. It first names the hand-made ones in use.',
  options: {
    force: flag('go on although some hosts were set up by hand, and will lose their access'),
    'dry-run': flag('only name the hand-made certificates in use that would become invalid'),
  },
  async run({ args, session, values: { dryRun, force } }) {
    if (args.length > 0) throw badArgs('cert rotate takes no arguments');
    const { clock, out } = session;
    const before = await readJoinRecords(session);
    const named = await nameHandMade(session, before.authority);
    await refuseUnjoined(session, before, force);
    if (dryRun) {
      out.write(`Hand-made certificates in use: ${named}. Nothing was changed.\n`);
      return 0;
    }
    await rotationRecord.put(storeOf(session), '', '');
    const endMs = clock.monotonicMs() + rotationTimeoutMs;
    for (let shown = '', lastLooks = 0, spreadMs = 0; clock.monotonicMs() < endMs + 2 * spreadMs;) {
      await sleep(clock, Math.max(lookEveryMs, before.hosts.size * lookPerHostMs));
      const records = await readJoinRecords(session);
      const { lineage, trusted } = records.authority;
      spreadMs = records.authority.spreadMs;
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

/** Resolves with their number. */
async function nameHandMade(session: Session, authority: Authority): Promise<number> {
  const { clock, out } = session;
  const handMade = (await handMadeRecord.get(storeOf(session)))?.record.certificates ?? [];
  const used = stillInUse(handMade, authority, clock.wallMs());
  if (used.length > 0)
    out.complain('Warning: a new CA makes these certificates invalid; replace them with "rollcall cert create":');
  for (const { from, name, seenMs, serial } of used) {
    out.complain(
      `  ${goQuote(name)}, serial ${serial}, used from ${from} on ${new Date(seenMs).toISOString().slice(0, 10)}`,
    );
  }
  if (used.length === handMadeMax) out.complain(`  There may be more: the cluster remembers only ${handMadeMax}.`);
  return used.length;
}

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
