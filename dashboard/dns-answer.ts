// The records with which our DNS responder answers for a service, as dig prints them. The responder
// itself (dns/) decides more: how many fit, and which comes first. A test compares the two.

import { isIP } from 'node:net';
import type { DnsNeighbor } from '../common/runtime/role.ts';
import type { Selection } from '../registry/catalog/selection.ts';
import { type ServiceEntry, transportOf } from '../registry/catalog/service-entry.ts';
import { defaultDomain } from '../registry/model/default-domain.ts';
import { dnsLabel, instanceLabel, serviceOctetsMax } from '../registry/model/dns-label.ts';
import { type Instance, weightOf } from '../registry/model/instance.ts';
import type { DnsAnswer } from './messages.ts';

const recordsMax = 50;
/** `rollcall dns --ttl` has the same default. */
const ttlSecondsDefault = 5;

/** SRV records if any instance listens on a port, otherwise addresses. */
export function dnsAnswer(entry: ServiceEntry, dns: DnsNeighbor | undefined, answered = entry.whole()): DnsAnswer {
  const { command, ...answer } = recordsOf(entry, answered, dns?.domain ?? defaultDomain);
  return { ...answer, command: `dig @127.0.0.1 -p ${dns?.port ?? 'PORT'} +noall +answer ${command}` };
}

/** `command`: only the name and the type. */
function recordsOf(entry: ServiceEntry, answered: Selection, domain: string): DnsAnswer {
  const label = dnsLabel(entry.name, serviceOctetsMax);
  const known = [...entry.whole().members()].map(({ instance }) => instance);
  const serving = answered.serving.map(({ instance }) => instance);
  const first = serving.find(({ port }) => port !== 0) ?? known.find(({ port }) => port !== 0);
  if (first === undefined) {
    const name = `${label}.service.${domain}`;
    return answerOf(
      name,
      'A',
      serving.filter(({ address }) => isIP(address) === 4),
      ({ address }) => address,
    );
  }
  const transport = transportOf(first);
  const above = `${label}.instance.${domain}`;
  const listening = serving.filter((instance) => instance.port !== 0 && transportOf(instance) === transport);
  return answerOf(`_${label}._${transport}.service.${domain}`, 'SRV', listening, (instance) => {
    const { priority, port } = instance;
    return `${priority} ${weightOf(instance)} ${port} ${targetOf(instance, above)}.`;
  });
}

function answerOf(
  name: string,
  type: string,
  instances: readonly Instance[],
  dataOf: (instance: Instance) => string,
): DnsAnswer {
  // A whole record set has the same TTL.
  const ttl = Math.min(ttlSecondsDefault, ...instances.map(({ ttlSeconds }) => ttlSeconds ?? ttlSecondsDefault));
  return {
    command: `${name} ${type}`,
    lines: instances.slice(0, recordsMax).map((instance) => `${name}. ${ttl} IN ${type} ${dataOf(instance)}`),
    more: Math.max(0, instances.length - recordsMax),
  };
}

/** A host name with dots is the target itself. */
function targetOf(instance: Instance, above: string): string {
  const { address } = instance;
  return address.includes('.') && isIP(address) === 0 ? address : `${instanceLabel(instance)}.${above}`;
}
