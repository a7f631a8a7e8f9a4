// What `apply` does around its writes for the intentions that change: it waits for the hosts, and checks the mode
// `enforce` before and after, like `intention mode`.

import { formatDuration } from '../../common/runtime/units.ts';
import { unconfirmedNodes } from '../../network/intentions/review.ts';
import type { StoredIntention } from '../../registry/records/intentions/intention.ts';
import { stillApplying } from '../intentions/confirmation.ts';
import { tryAsStranger, unseenTexts } from '../intentions/enforce.ts';
import { unconfirmedText, weakGuardTexts } from '../intentions/guard-state.ts';
import { awaitGuardRecords } from '../reads/guard-read.ts';
import { recordedNodes } from '../reads/node-read.ts';
import type { Session } from '../session.ts';
import { changeOf, placeIn, type ServicePlan } from './plan.ts';
import { at, beginsToEnforce, checkEnforcement, type Objection, readInstances } from './plan-checks.ts';
import { writePlans } from './plan-writer.ts';

/** Each such trial takes a second or more. */
const triedServicesMax = 10;

/** Checks the mode `enforce` again, with the callers that the guards have not reported yet (DESIGN.md, rule 5). */
export async function checkLatestCallers(
  session: Session,
  all: readonly ServicePlan[],
  timeoutMs: number,
): Promise<Objection[]> {
  const plans = all.filter((plan) => beginsToEnforce(plan) && plan.stored.records.intention !== undefined);
  if (plans.length === 0) return [];
  const unchanged = plans.map((plan): ServicePlan => {
    const { records, rows } = plan.stored;
    return {
      ...plan,
      after: records,
      changes: [{ ...changeOf(plan, 'intention')!, value: rows.intention!.value.toString() }],
    };
  });
  await writePlans(session, unchanged, { why: '', onWritten: () => {} });
  for (const [index, plan] of plans.entries())
    changeOf(plan, 'intention')!.modRevision = unchanged[index]!.changes[0]!.modRevision;
  await awaitHosts(session, unchanged, timeoutMs);
  return checkEnforcement(session, plans, await readInstances(session));
}

/** After the writes. An enforced intention of the files counts also if it is unchanged (DESIGN.md, rule 8). */
export async function confirmIntentions(
  session: Session,
  all: readonly ServicePlan[],
  timeoutMs: number,
): Promise<Objection[]> {
  const isAwaited = (plan: ServicePlan): boolean =>
    changeOf(plan, 'intention') !== undefined || plan.wanted.intention?.mode === 'enforce';
  const plans = all.filter(isAwaited);
  if (plans.length === 0) return [];
  const { records, unconfirmed } = await awaitHosts(session, plans, timeoutMs);
  const registered = new Set((await recordedNodes(session)).map(({ name }) => name));
  const found = plans.flatMap((plan, index) => {
    const [subject, nodes, intention] = [
      { records, service: plan.service },
      unconfirmed[index]!,
      storedIntention(plan),
    ];
    const late = nodes.map(
      (node) => `after ${formatDuration(timeoutMs)}, ${unconfirmedText(subject, node, registered)}`,
    );
    const weak = intention && changeOf(plan, 'intention') ? weakGuardTexts({ ...subject, intention }, nodes) : [];
    return [...at(placeIn(plan, 'intention'), 'error', late), ...at(placeIn(plan, 'intention'), 'warning', weak)];
  });
  const enforced = plans.filter(beginsToEnforce);
  if (enforced.length === 0) return found;
  const instances = await readInstances(session);
  for (const [index, plan] of enforced.filter(({ service }) => instances.has(service)).entries()) {
    const { service } = plan;
    const facts = { service, intention: storedIntention(plan)!, records, instances: instances.get(service)! };
    const untried = { open: [], unsure: [`it was not tested; "rollcall intention verify ${service}" does that`] };
    const { open, unsure } = index < triedServicesMax ? await tryAsStranger(session, facts) : untried;
    const place = placeIn(plan, 'intention');
    found.push(
      ...at(place, 'refusal', open),
      ...at(place, 'warning', [...(await unseenTexts(session, service)), ...unsure]),
    );
  }
  return found;
}

function awaitHosts(session: Session, plans: readonly ServicePlan[], timeoutMs: number) {
  return awaitGuardRecords(session, session.clock.monotonicMs() + timeoutMs, async (records) => {
    const unconfirmed = plans.map((plan) => {
      const intention = storedIntention(plan);
      return intention ? unconfirmedNodes(records, plan.service, intention) : stillApplying(records, plan.service);
    });
    return { records, unconfirmed, isFinal: unconfirmed.every(({ length }) => length === 0) };
  });
}

function storedIntention(plan: ServicePlan): StoredIntention | undefined {
  const { modRevision } = changeOf(plan, 'intention') ?? plan.stored.rows.intention!;
  return plan.after.intention && { ...plan.after.intention, revision: modRevision };
}
