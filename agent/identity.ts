// The identity of an agent (or `rollcall run`) in the cluster: its node name, and its address if
// one was set.

import { hostname } from 'node:os';
import { type AddressSelector, parseSelector } from '../common/host/address-selector.ts';
import { interfaceAddresses } from '../common/host/host-network.ts';
import { UsageError } from '../common/runtime/role.ts';
import { parseAddress } from '../registry/records/instances/instance-value.ts';
import { quoted } from '../registry/records/names/dns-label.ts';
import { nodeNameProblem, ownNodeName } from '../registry/records/names/node-name.ts';

export interface Identity {
  readonly node: string;
  /** Undefined for the host's address, which may change. */
  readonly address: string | undefined;
  /** Where the host's address is, if the user has said that. */
  readonly selector?: AddressSelector;
}

/** That of an agent, whose `--advertise` may also be an interface or a network. Throws a UsageError. */
export function agentIdentity({ advertise, node: given }: Readonly<Record<'advertise' | 'node', string>>): Identity {
  const { node } = resolveIdentity({ node: given, address: '' }, '--advertise');
  const own = [node, hostname().split('.')[0]!];
  const selector = parseSelector(advertise, { own, interfaces: [...interfaceAddresses().keys()] });
  if (selector === undefined) return resolveIdentity({ node, address: advertise }, '--advertise');
  if ('problem' in selector) throw new UsageError(`--advertise ${quoted(advertise)}: ${selector.problem}`);
  return { node, address: undefined, selector };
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
