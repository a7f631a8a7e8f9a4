// An intention is the list of those who may call one service. This file has its stored form, and what
// readers make of an instance that nothing guards. ../network/intentions/DESIGN.md has the rules. Pure.
//
//     /rollcall/routing/intentions/db   {"mode":"log","callers":["billing"],"networks":["10.9.0.0/24"]}

import * as v from 'valibot';
import { parseNetwork } from '../../../common/host/network.ts';
import * as field from '../../../common/records/fields.ts';
import type { RecordOf } from '../../../common/records/record-keys.ts';
import { jsonAs, type Parsed } from '../../../common/runtime/json-in.ts';
import { declareRecord } from '../declaration.ts';
import type { Instance, InstanceCheck } from '../instances/instance.ts';
import { unguardedCheckId } from '../instances/verdict-advice.ts';
import { untilDeleted } from '../lifetimes.ts';
import { labelOfService, quoted } from '../names/dns-label.ts';
import { settingsBytesMax } from '../routing/routing-keys.ts';

export const intentionModes = ['log', 'enforce'] as const;

const entriesMax = 256;
const modeProblem = `mode must be ${intentionModes.join(' or ')}`;
const entries = v.optional(
  field.textList(entriesMax, `callers and networks must be lists of at most ${entriesMax} texts`),
  [],
);
const storedFields = v.object(
  { mode: v.picklist(intentionModes, modeProblem), callers: entries, networks: entries },
  modeProblem,
);

/**
 * The intention of a service. Its callers are DNS labels, like the names of services. An unreadable intention must not
 * open the service: hosts keep the last readable one, and commands refuse to change it.
 */
export const intentionRecords = declareRecord({
  key: 'routing/intentions/SERVICE',
  description:
    'the [intention](intentions.md) of a service: the `mode`, the allowed `callers` and `networks`, and the time of creation (`createdMs`)',
  writers: ['operator'],
  lifetime: untilDeleted,
  restore: 'named',
  schema: field.checked(storedFields, ({ callers, mode, networks }) => {
    const wrong = callers.find((name) => name !== labelOfService(name));
    if (wrong !== undefined) return { problem: `the caller ${quoted(wrong)} is not a DNS label in lower case` };
    const allowed: string[] = [];
    for (const network of networks.map(parseAllowedNetwork)) {
      if ('problem' in network) return network;
      allowed.push(network.value);
    }
    return { value: { mode, callers, networks: allowed } };
  }),
  bytesMax: settingsBytesMax,
  unreadable: 'error',
});
export type Intention = RecordOf<typeof intentionRecords>;

/** Since when the guards look for its callers; undefined unless a command has made the intention. */
export function creationOf(value: Buffer | undefined): number | undefined {
  return jsonAs(v.object({ createdMs: v.number() }), value)?.createdMs;
}

export interface StoredIntention extends Intention {
  /** The revision of its last write; 0 in a saved copy of the registry. */
  readonly revision: number;
}

/** The largest private networks are 10.0.0.0/8 and fc00::/7. */
const bitsMin = { 4: 8, 6: 7 } as const;

export const unguardedCheck: InstanceCheck = {
  id: unguardedCheckId,
  name: 'Intention',
  status: 'critical',
  output: 'the intention of this service is enforced, but no guard protects this instance',
};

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

/** The instance as readers see it. */
export function underIntention(instance: Instance, intention: Intention | undefined): Instance {
  if (intention?.mode !== 'enforce' || instance.isGuarded) return instance;
  const status = instance.status === 'draining' ? 'draining' : 'critical';
  return { ...instance, status, checks: [...instance.checks, unguardedCheck] };
}
