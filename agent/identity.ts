// The identity of an agent (or `rollcall run`) in the cluster: its node name, and its address if
// one was set.

import { UsageError } from '../common/runtime/role.ts';
import { parseAddress } from '../registry/records/instances/instance-value.ts';
import { nodeNameProblem, ownNodeName } from '../registry/records/names/node-name.ts';

export interface Identity {
  readonly node: string;
  /** Undefined for the host's address, which may change. */
  readonly address: string | undefined;
}

/**
 * Empty values mean the default. Throws a UsageError; `addressFlag` is the name of the address
 * option in messages.
 */
export function resolveIdentity(
  { node: nodeGiven, address: addressGiven }: { readonly node: string; readonly address: string },
  addressFlag: string,
): Identity {
  const node = nodeGiven === '' ? ownNodeName() : nodeGiven;
  const problem = nodeNameProblem('name', node);
  if (problem !== undefined) throw new UsageError(`--node: ${problem}`);
  if (addressGiven === '') return { node, address: undefined };
  const parsed = parseAddress(addressGiven);
  if ('problem' in parsed) throw new UsageError(`${addressFlag}: ${parsed.problem}`);
  return { node, address: parsed.address };
}
