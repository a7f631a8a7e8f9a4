// `service retire`: says that a service is meant to have no instances, so that its remaining callers
// raise no alarm. The keeper ends that with the next instance.

import { put, remove } from '../../common/wire/api/txn.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import { emptyServicesMax, retirementRecords } from '../../registry/records/reports/empty-services.ts';
import { foundNames } from '../../registry/usage/vacant-services.ts';
import { changeWithNote } from '../change-author.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import { similarServices } from '../reads/known-names.ts';
import { readServiceNames } from '../reads/registry-read.ts';
import { readUsage } from '../reads/usage-read.ts';
import { readVacancies } from '../reads/vacancy-read.ts';
import { usageError, withServiceName } from '../service-arguments.ts';
import type { Session } from '../session.ts';
import { defineVerb, flag } from '../verb.ts';

export const serviceRetire = defineVerb({
  name: 'service retire',
  usage: 'NAME [--undo]',
  summary: 'says that a service has no instances on purpose, so that its callers raise no alarm',
  details: 'It removes no instance, and may be run before the last one stops. A new instance ends the retirement.',
  options: { undo: flag('takes the retirement back') },
  async run({ args, session, values }) {
    const [service, ...more] = withServiceName(args);
    if (!service || more.length > 0) throw usageError('service retire needs the name of one service');
    const label = labelOfService(service);
    const { retired, vacancies } = await readVacancies(session);
    if (values.undo) {
      await changeWithNote(session, [remove(retirementRecords.key(label))], 'rollcall service retire --undo');
      session.out.write(`${service} ${retired.has(label) ? 'is no longer' : 'was not'} retired\n`, {
        service,
        isRetired: false,
      });
      return 0;
    }
    const hasInstances = (await readServiceNames(session)).some((name) => labelOfService(name) === label);
    if (!hasInstances && !retired.has(label) && !vacancies.has(label)) await refuseUnknown(session, service);
    if (!retired.has(label) && retired.size >= emptyServicesMax)
      throw new ExitError(exitCodes.error, `${emptyServicesMax} services are retired already, which is the limit`);
    const record = put(retirementRecords.key(label), retirementRecords.format({ atMs: session.clock.wallMs() }));
    await changeWithNote(session, [record], 'rollcall service retire');
    const rest = hasInstances ? '; its instances stay until you stop them' : '';
    session.out.write(`${service} is retired until a new instance registers${rest}\n`, { service, isRetired: true });
    return 0;
  },
});

async function refuseUnknown(session: Session, service: string): Promise<void> {
  if (foundNames(await readUsage(session)).has(labelOfService(service))) return;
  const hint = await similarServices(session, service);
  throw new ExitError(
    exitCodes.error,
    `"${service}" is not known to have had an instance, so it raises no alarm${hint}`,
  );
}
