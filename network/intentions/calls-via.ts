// What `--calls-via` means on one machine (rules 14 and 15 of DESIGN.md). Pure.

import { interfaceName, interfaceNameRule } from '../../common/host/address-selector.ts';
import { guestBridge, type InterfaceAddresses } from '../../common/host/host-network.ts';
import { UsageError } from '../../common/runtime/role.ts';
import { quoted } from '../../registry/records/names/dns-label.ts';
import { distinct } from './callers.ts';
import type { SurveyFacts } from './survey.ts';

export interface CallsVia {
  /** As the operator has named them. */
  readonly interfaces: readonly string[];
  /** Those, and the bridges of this machine's containers. */
  readonly admitted: readonly string[];
  /** The addresses of the machine on all other interfaces. */
  readonly outside: readonly string[];
  /** Why callers that follow the registry are refused. */
  readonly problem: string | undefined;
}

/** Throws a UsageError. */
export function checkCallsVia(names: readonly string[]): void {
  const wrong = names.find((name) => !interfaceName.test(name));
  if (wrong !== undefined) throw new UsageError(`--calls-via ${quoted(wrong)}: expected ${interfaceNameRule}`);
}

export function callsViaOf(
  interfaces: readonly string[],
  machine: Pick<SurveyFacts, 'addresses' | 'outward' | 'published'> & { readonly byName: InterfaceAddresses },
): CallsVia | undefined {
  if (interfaces.length === 0) return undefined;
  const { addresses, byName, outward = [], published } = machine;
  const admitted = distinct([...interfaces, ...[...byName.keys()].filter((name) => guestBridge.test(name))]);
  const inside = interfaces.flatMap((name) => byName.get(name) ?? []);
  const outside = outward.filter((it) => addresses.includes(it) && !inside.includes(it));
  const isAside = published.length > 0 && published.every((it) => outside.includes(it));
  const ofAdvertised = isAside ? `the advertised address is not on ${interfaces.join(' or ')}` : undefined;
  const cause = inside.length === 0 ? `${interfaces.join(' or ')} has no address` : ofAdvertised;
  const problem = cause && `--calls-via: ${cause}, so enforced services refuse other machines`;
  return { interfaces, admitted, outside, problem };
}
