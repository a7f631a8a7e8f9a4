// Reads what both registries have of one host: the services of its agents, and the bridge's copies.

import * as v from 'valibot';
import type { ConsulApi } from '../../common/consul/consul-api.ts';
import { expected } from '../../common/runtime/json-in.ts';
import { givenNameOf, type Instance } from '../../registry/records/instances/instance.ts';
import { exportedNodeName, exporterOf, unmarked } from '../../registry/records/sync/consul-bridge.ts';
import { recordedNodes } from '../reads/node-read.ts';
import { readRegistry } from '../reads/registry-read.ts';
import { readIdentity } from '../service/bridge-identity.ts';
import { catalogNodeSchema, checkRowSchema, type ServiceRow } from './consul-services.ts';
import type { HostService, HostSides } from './host-services.ts';
import { type Bridge, fromConsul } from './mode.ts';
import { refusal } from './refusal.ts';

/** Consul's leader registers it for each server. No agent has it. */
const serverService = 'consul';

/** Throws an ExitError if one of the registries does not know the host. */
export async function readHost({ consul, node, session }: Bridge, host: string): Promise<HostSides> {
  const isHost = (name: string | undefined): boolean => name?.toLowerCase() === host.toLowerCase();
  const listed = (await readRegistry(session)).instances.map(({ instance }) => instance);
  const instances = listed.filter(({ hold }) => hold === undefined);
  const own = instances.filter((instance) => isHost(instance.node));
  const name = own[0]?.node ?? (await recordedNodes(session)).find((each) => isHost(each.name))?.name;
  if (name === undefined)
    throw refusal(session, `Rollcall has no node "${host}"; start its agent under that name first`);
  const inConsul = await fromConsul(consulServices(consul, host));
  if (inConsul === undefined) throw refusal(session, `Consul has no node "${host}", or the token may not read it`);
  const imported = instances.filter((instance) => instance.node === node && isHost(instance.sourceNode));
  const { ids = [unmarked] } = (await readIdentity(session, node)) ?? {};
  const isOwn = ({ Meta }: ServiceRow): boolean => ids.includes(exporterOf(Meta, node) ?? ids[0]!);
  const exported = [exportedNodeName(name), exportedNodeName(name, ids[0])].map((it) =>
    consulServices(consul, it, isOwn),
  );
  return {
    rollcall: { own: own.map(serviceOf), copies: imported.map(serviceOf) },
    consul: { own: inConsul, copies: (await fromConsul(Promise.all(exported))).flatMap((it) => it ?? []) },
  };
}

function serviceOf(instance: Instance): HostService {
  const { address, id, isTwinInMaintenance, port, status } = instance;
  // Consul's maintenance ends with its agent, and the instance would then be returned.
  const isPassing = status === 'passing' || isTwinInMaintenance === true;
  return {
    id,
    service: givenNameOf(instance),
    address,
    port,
    isPassing,
    isDrained: status === 'draining' && !isPassing,
  };
}

/** Undefined if there is no such node. */
async function consulServices(
  consul: ConsulApi,
  node: string,
  isWanted = ({ ID }: ServiceRow): boolean => ID !== serverService,
): Promise<readonly HostService[] | undefined> {
  const read = async (path: string): Promise<unknown> => {
    const { value, isFiltered } = await consul.request({ path: `${path}/${encodeURIComponent(node)}?consistent` });
    if (isFiltered) throw new Error(`the token may not read the node ${node} with all its services`);
    return value;
  };
  const listed = expected(catalogNodeSchema, await read('catalog/node'), 'a node');
  if (!listed) return undefined;
  const checks = expected(v.array(checkRowSchema), (await read('health/node')) ?? [], 'a list of checks');
  // A check of the node has an empty id.
  const failing = new Set(checks.filter(({ Status }) => Status !== 'passing').map(({ ServiceID }) => ServiceID));
  return Object.values(listed.Services ?? {})
    .filter(isWanted)
    .map(({ Address, ID, Port, Service }) => ({
      id: ID,
      service: Service,
      address: Address || listed.Node.Address,
      port: Port,
      isPassing: !failing.has('') && !failing.has(ID),
    }));
}
