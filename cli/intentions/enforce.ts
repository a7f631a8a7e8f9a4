// Sets the mode `enforce`, after checking that it cuts nobody, and tests it (network/intentions/DESIGN.md, rule 13).

import { sleep } from '../../common/runtime/wait.ts';
import { placeText } from '../../registry/records/instances/instance.ts';
import { deniedKeptMs } from '../../registry/records/intentions/guard-records.ts';
import { failure } from '../exit-error.ts';
import { firstLines } from '../format/first-lines.ts';
import { timeText } from '../format/wall-time.ts';
import type { Session } from '../session.ts';
import { awaitConfirmations, confirmChange, type Wait } from './confirmation.ts';
import { limitNotes, obstacleNotes } from './entry-notes.ts';
import { isProtected, unguardedCause } from './guard-state.ts';
import { changeIntention, failureFor, noIntention, readCreationMs, readIntention } from './intention-record.ts';
import { type Facts, instanceReader, readFacts, readStanding, type Standing } from './standing.ts';
import { differs, tryInstances } from './trials.ts';

/** For hosts to guard their instances, if the intention is new. */
export const guardingMs = 3_000;
export const pollMs = 200;

export async function enforce(session: Session, wait: Wait, isForced: boolean): Promise<number> {
  const { service } = wait;
  const { change, warnings } = await storeMode(session, wait, isForced);
  let open: string[] = [];
  await confirmChange(session, { ...wait, change }, async (records, intention) => {
    const instances = await (await instanceReader(session, service))();
    const tried = await tryAsStranger(session, { service, intention, records, instances });
    open = tried.open;
    const notes = [...obstacleNotes(intention.callers, records), ...limitNotes({ intention, records, service })];
    return [...warnings, ...notes, ...firstLines(open), ...firstLines(tried.unsure)];
  });
  if (open.length === 0 || isForced) return 0;
  throw failure(`the mode is stored, but a stranger gets in; "rollcall intention verify ${service}" tests it again`);
}

/** Tries the instances that must refuse this machine. Resolves with sentences about those that may not. */
export async function tryAsStranger(session: Session, facts: Facts): Promise<Record<'open' | 'unsure', string[]>> {
  const trials = await tryInstances(session, facts, 'refused');
  return {
    open: trials.filter(differs).map((it) => `this machine is not allowed, but gets into ${it.id} at ${placeText(it)}`),
    unsure: trials.flatMap((it) => (it.untested ? `${placeText(it)} was not tested: ${it.untested}` : [])),
  };
}

async function storeMode(session: Session, wait: Wait, isForced: boolean) {
  const { service } = wait;
  const intention = await readIntention(session, service);
  if (intention === undefined) throw noIntention(service);
  const { revision: _, ...same } = intention;
  if (same.mode === 'enforce') return { change: { before: same, after: same }, warnings: [] };
  const standing = isForced
    ? await readStanding(session, { ...(await readFacts(session, service)), intention })
    : await checkedStanding(session, wait);
  const unseen = await unseenTexts(session, service);
  const change = await changeIntention(session, { service, isForced }, (current) => {
    if (current?.revision === standing.intention.revision) return { mode: 'enforce' };
    throw failure(`somebody has written the intention of ${service} during the check; run this command again`);
  });
  const unguarded = standing.instances.filter((it) => !isProtected(standing, it));
  const effects = unguarded.map((it) => {
    const effect = it.isGuarded ? 'still get' : 'now skip';
    return `readers ${effect} ${it.id} at ${placeText(it)}, which is not guarded (${unguardedCause(standing, it)})`;
  });
  return { change, warnings: [...unseen, ...cutTexts(standing, 'this cuts'), ...firstLines(effects)] };
}

/** Rejects if anything speaks against enforcing the intention. */
async function checkedStanding(session: Session, wait: Wait): Promise<Standing> {
  const { clock, out, printer } = session;
  const { service } = wait;
  const readInstances = await instanceReader(session, service);
  const untilMs = clock.monotonicMs() + Math.min(guardingMs, wait.timeoutMs);
  while ((await readInstances()).some(({ isGuarded }) => !isGuarded) && clock.monotonicMs() < untilMs)
    await sleep(clock, pollMs);
  // The confirmations of a new revision carry everything that the guards have seen until now.
  await changeIntention(session, { service, isAlwaysWritten: true }, (current) => {
    if (current === undefined) throw noIntention(service);
    return {};
  });
  const { intention, records } = await awaitConfirmations(session, wait);
  if (intention === undefined) throw noIntention(service);
  const standing = await readStanding(session, { service, intention, records, instances: await readInstances() });
  const { problems, refused, unconfirmed } = standing;
  if (problems.length + refused.length === 0) return standing;
  if (printer.format === 'json') out.write(`${JSON.stringify({ service, unconfirmed, refused, problems })}\n`);
  const reasons = [...problems, ...cutTexts(standing, 'this would cut')];
  throw failureFor(
    session,
    `${service} stays in the mode ${intention.mode} for these reasons, which --force overrides`,
    reasons,
  );
}

export async function unseenTexts(session: Session, service: string): Promise<readonly string[]> {
  const sinceMs = await readCreationMs(session, service);
  if (sinceMs === undefined || session.clock.wallMs() - sinceMs >= deniedKeptMs) return [];
  const advice = `"rollcall intention show ${service}" lists who is refused`;
  return [`callers have been observed only since ${timeText(sinceMs)}, so this may cut rare ones; ${advice}`];
}

export function cutTexts({ refused }: Standing, verb: string): readonly string[] {
  return firstLines(
    refused.map(({ advice, lastMs, who }) => `${verb} ${who}, last seen at ${timeText(lastMs)}: ${advice}`),
  );
}
