// What ACLs demand for a change of the catalog. Pure. It goes by what really changes, so no field of a
// request can claim another service's name.

import { type Need, toWrite } from '../../access/acl/rights.ts';
import { givenNameOf, type Instance } from '../../registry/records/instances/instance.ts';
import { changesNode, type ExternalNode, type ExternalRegistration, type ExternalRemoval } from './external-node.ts';

const toChange = (instance: Instance): Need => toWrite('service', givenNameOf(instance));

/** As in Consul, also a registration that changes nothing needs the right to what it names. */
export function namedNeeds(before: ExternalNode, { checks, name, service }: ExternalRegistration): readonly Need[] {
  const node = toWrite('node', before.node?.name ?? name);
  const ofChecks = checks.map(({ serviceId }) => {
    const owner = serviceId === service?.id ? service : before.instances.get(serviceId);
    return owner === undefined ? node : toChange(owner);
  });
  const replaced = service && (before.instances.get(service.id) ?? before.failed?.instances.get(service.id));
  return [...[service, replaced].flatMap((it) => (it === undefined ? [] : toChange(it))), ...ofChecks];
}

export function changeNeeds(
  name: string,
  { after, before }: Record<'before' | 'after', ExternalNode>,
): readonly Need[] {
  const ownChecks = (instance: Instance | undefined): string =>
    JSON.stringify(instance?.checks.filter(({ ofNode }) => !ofNode) ?? null);
  const changed = [...before.instances.values()].filter(
    (it) => ownChecks(it) !== ownChecks(after.instances.get(it.id)),
  );
  return [
    ...(changesNode({ before, after }) ? [toWrite('node', before.node?.name ?? name)] : []),
    ...changed.map(toChange),
  ];
}

/** That of the service whose instance or check is removed, or else that of the node. */
export function removalNeeds(before: ExternalNode, { checkId, name, serviceId }: ExternalRemoval): readonly Need[] {
  const isOwner = ({ checks, id }: Instance): boolean =>
    id === serviceId || checks.some((check) => check.id === checkId && !check.ofNode);
  const owners = [...before.instances.values(), ...before.held].filter(isOwner);
  const isOfNode = owners.length === 0 || before.node?.checks?.some(({ id }) => id === checkId);
  return [...(isOfNode ? [toWrite('node', before.node?.name ?? name)] : []), ...owners.map(toChange)];
}
