// Finds the hosts with an agent, and the services of each, in the registry of a running cluster.

import { eachKey } from '../../common/client/pages.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import type { AgentServices } from '../../registry/access/wanted-access.ts';
import { nodeOfSlot } from '../../registry/model/instance-slot.ts';
import { defaultPrefix, parseKey } from '../../registry/model/key-layout.ts';
import { nodeNameProblem } from '../../registry/model/node-name.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import { pagesOf } from '../service/registry-read.ts';
import type { Session } from '../session.ts';

const pageKeys = 10_000;
/** As many as an agent accepts. More are the work of something else. */
const servicesMax = 5_000;

export async function registeredAgents(session: Session): Promise<AgentServices> {
  const agents = new Map<string, Set<string>>();
  const range = { ...prefixRange(defaultPrefix), limit: pageKeys, keysOnly: true };
  await eachKey(pagesOf(session), range, ({ key }) => note(key.toString(), agents));
  return agents;
}

/** Ignores keys that no agent can have written: anybody may have put them. */
function note(key: string, agents: Map<string, Set<string>>): void {
  const parsed = parseKey(key);
  const node = parsed.kind === 'node' ? parsed.name : parsed.kind === 'instance' ? nodeOfSlot(parsed.id) : undefined;
  if (node === undefined || nodeNameProblem('name', node) !== undefined) return;
  const services = agents.get(node) ?? new Set();
  agents.set(node, services);
  if (parsed.kind !== 'instance') return;
  services.add(parsed.service);
  if (services.size > servicesMax) {
    throw new ExitError(
      exitCodes.error,
      `the registry has more than ${servicesMax} services of ${node}: remove the false ones first`,
    );
  }
}
