// An intention is the list of those who may call one service. This file has its stored form, and what
// readers make of an instance that nothing guards. ../network/intentions/DESIGN.md has the rules. Pure.
//
//     /rollcall/routing/intentions/db   {"mode":"log","callers":["billing"],"networks":["10.9.0.0/24"]}

import { parseNetwork } from '../../../common/host/network.ts';
import type { Instance, InstanceCheck } from '../instances/instance.ts';
import { unguardedCheckId } from '../instances/verdict-advice.ts';
import { labelOfService, quoted } from '../names/dns-label.ts';
import { isTextList, type Parsed, parseFields } from '../routing-value.ts';

export const intentionModes = ['log', 'enforce'] as const;

export interface Intention {
  readonly mode: (typeof intentionModes)[number];
  /** DNS labels, like the names of services. */
  readonly callers: readonly string[];
  readonly networks: readonly string[];
}

export interface StoredIntention extends Intention {
  /** The revision of its last write; 0 in a saved copy of the registry. */
  readonly revision: number;
}

const entriesMax = 256;
/** The largest private networks are 10.0.0.0/8 and fc00::/7. */
const bitsMin = { 4: 8, 6: 7 } as const;

export const unguardedCheck: InstanceCheck = {
  id: unguardedCheckId,
  name: 'Intention',
  status: 'critical',
  output: 'the intention of this service is enforced, but no guard protects this instance',
};

export function parseIntention(value: Buffer | string): Parsed<Intention> {
  const parsed = parseFields(value);
  if ('problem' in parsed) return parsed;
  const { callers = [], networks = [] } = parsed.value;
  const mode = intentionModes.find((each) => each === parsed.value.mode);
  if (mode === undefined) return { problem: `mode must be ${intentionModes.join(' or ')}` };
  if (!isTextList(callers, entriesMax) || !isTextList(networks, entriesMax)) {
    return { problem: `callers and networks must be lists of at most ${entriesMax} texts` };
  }
  const wrong = callers.find((name) => name !== labelOfService(name));
  if (wrong !== undefined) return { problem: `the caller ${quoted(wrong)} is not a DNS label in lower case` };
  const allowed: string[] = [];
  for (const network of networks.map(parseAllowedNetwork)) {
    if ('problem' in network) return network;
    allowed.push(network.value);
  }
  return { value: { mode, callers, networks: allowed } };
}

/** Returns the one spelling of a network or an address that an intention may list. */
export function parseAllowedNetwork(text: string): Parsed<string> {
  const network = parseNetwork(text);
  if (network === undefined) return { problem: `${quoted(text)} is not a network such as 10.9.0.0/24` };
  const min = bitsMin[network.family];
  if (network.bits < min) {
    const extent = network.bits === 0 ? 'covers everything' : 'covers too much';
    return { problem: `${text} ${extent}: an allowed network needs a prefix of at least /${min}` };
  }
  const isStart = parseNetwork(text.split('/')[0]!)!.first === network.first;
  return isStart
    ? { value: network.text }
    : { problem: `${text} is not the start of a network; did you mean ${network.text}?` };
}

/** Whether this release of Rollcall is older than intentions. */
export function precedesIntentions(release: string | undefined): boolean {
  return /^0\.[0-4]\./.test(release ?? '');
}

/** The instance as readers see it. */
export function underIntention(instance: Instance, intention: Intention | undefined): Instance {
  if (intention?.mode !== 'enforce' || instance.isGuarded) return instance;
  const status = instance.status === 'draining' ? 'draining' : 'critical';
  return { ...instance, status, checks: [...instance.checks, unguardedCheck] };
}
