// `service resolve`: prints host:port of each passing instance, one per line, for scripts. Like DNS
// and the proxy, it applies the policy of the service.

import { printableLine } from '../../common/printable-text.ts';
import type { RoutingTable } from '../../registry/catalog/routing-table.ts';
import { type Instance, isServing } from '../../registry/model/instance.ts';
import { ExitError, exitCodes, orExit } from '../exit-error.ts';
import type { Session } from '../session.ts';
import { placeInstances, readRemoteInstances } from '../sites/placed-instances.ts';
import { ownDatacenterText, readRoutingIfAllowed } from '../sites/routing-read.ts';
import { defineVerb, textFlag } from '../verb.ts';
import { readAllLayouts } from './all-layouts.ts';
import { serviceNameOf } from './arguments.ts';
import { serviceHint } from './known-names.ts';
import { placeOf } from './place.ts';

export const serviceResolve = defineVerb({
  name: 'service resolve',
  usage: 'NAME [flags]',
  summary: 'prints host:port of each passing instance of a service',
  options: {
    tag: textFlag('', 'TAG', 'only instances with this tag'),
    datacenter: textFlag('', 'NAME', 'all passing instances of this datacenter, whatever the policy says'),
  },
  async run({ args, values, session }) {
    const service = serviceNameOf(args, 'service resolve');
    const { table: routing, unreadable: badRouting } = await readRoutingIfAllowed(session);
    const isWanted = ({ tags }: Instance): boolean => values.tag === '' || tags.includes(values.tag);
    const { instances, unreadable } = await readAllLayouts(session, service);
    for (const { key, problem } of [...unreadable, ...badRouting])
      session.out.complain(`unreadable: ${key}: ${problem}`);
    const own = instances.map(({ instance }) => instance);
    const datacenter = values.datacenter.toLowerCase();
    const placed = datacenter === '' ? await placeInstances(session, { service, routing, own, isWanted }) : undefined;
    for (const { datacenter: name, problem } of placed?.tiers ?? []) {
      if (problem !== undefined) session.out.complain(`Warning: cannot read ${name}: ${problem}`);
    }
    const named = datacenter === '' ? undefined : await readNamed(session, routing, { service, datacenter });
    const passing = (named ?? placed?.chosen?.instances ?? own).filter((each) => isServing(each) && isWanted(each));
    if (passing.length === 0) {
      const tagged = values.tag === '' ? '' : ` with tag "${values.tag}"`;
      const hint = tagged !== '' && own.length > 0 ? '' : await serviceHint(session, service);
      const end = named === undefined ? hint : ` in ${datacenter}`;
      throw new ExitError(exitCodes.error, `service "${service}" has no passing instance${tagged}${end}`);
    }
    const addresses = passing.map(placeOf);
    if (session.printer.format === 'json') session.out.write(`${JSON.stringify(addresses)}\n`);
    else session.out.write(addresses.map((address) => `${printableLine(address)}\n`).join(''));
    return 0;
  },
});

/** Undefined if the datacenter is our own. */
async function readNamed(
  session: Session,
  routing: RoutingTable,
  { service, datacenter }: { readonly service: string; readonly datacenter: string },
): Promise<readonly Instance[] | undefined> {
  const record = routing.datacenters.get(datacenter);
  if (record !== undefined) {
    return orExit(readRemoteInstances(session, record, service), exitCodes.error, `cannot read ${datacenter}`);
  }
  if (datacenter === (await ownDatacenterText(session, routing))) return undefined;
  throw new ExitError(exitCodes.error, `there is no datacenter "${datacenter}"; see "rollcall datacenter list"`);
}
