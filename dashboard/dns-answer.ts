// Asks the DNS responder of this process about a service, and prints its records as dig does. The
// responder decides everything about them. A process without one shows no records.

import type { Resource } from 'dns2';
import { lateLibraries } from '../common/runtime/late-libraries.ts';
import type { DnsNeighbor } from '../common/runtime/role.ts';
import { defaultDomain } from '../registry/records/names/dns-label.ts';
import type { DnsAnswer, VirtualAnswer } from './messages.ts';

const recordsMax = 50;
/** By their numbers (RFC 1035 section 4.1.1). */
const statuses = ['NOERROR', 'FORMERR', 'SERVFAIL', 'NXDOMAIN', 'NOTIMP', 'REFUSED'];

type RecordType = 'SRV' | 'A' | 'AAAA';

/** The SRV records, or the addresses if the service has none, as when no instance has a port. */
export async function dnsAnswer(label: string, dns: DnsNeighbor | undefined): Promise<DnsAnswer> {
  const name = `${label}.service.${dns?.domain ?? defaultDomain}`;
  const commandFor = (type: RecordType): string =>
    `dig @${dns?.host ?? '127.0.0.1'} -p ${dns?.port ?? 'PORT'} +noall +answer ${name} ${type}`;
  if (dns === undefined) return { command: commandFor('SRV'), lines: [], more: 0 };
  for (const type of ['SRV', 'A', 'AAAA'] as const) {
    const answer = await ask(dns, name, type);
    if (answer.lines.length > 0 || answer.status !== 'NOERROR') return { command: commandFor(type), ...answer };
  }
  return { command: commandFor('SRV'), lines: [], more: 0, status: 'NOERROR' };
}

export async function virtualAnswer(label: string, dns: DnsNeighbor | undefined): Promise<VirtualAnswer | undefined> {
  if (!dns?.hasVirtualNames) return undefined;
  const name = `${label}.virtual.${dns.domain}`;
  const [line] = (await ask(dns, name, 'A')).lines;
  return { name, address: line?.split(' ').at(-1) };
}

async function ask(dns: DnsNeighbor, name: string, type: RecordType): Promise<Omit<DnsAnswer, 'command'>> {
  const { Packet } = lateLibraries.dns2();
  const query = new Packet();
  query.questions.push(new Packet.Question(name, Packet.TYPE[type], Packet.CLASS.IN));
  const response = await dns.respond(query.toBuffer());
  // A response may have thousands of records, so its header is made to count only those that are shown.
  const count = response.readUInt16BE(6);
  response.fill(0, 8, 12).writeUInt16BE(Math.min(count, recordsMax), 6);
  const { answers, header } = Packet.parse(response);
  return {
    lines: answers.map((record) => `${record.name}. ${record.ttl} IN ${type} ${dataOf(record)}`),
    more: count - answers.length,
    status: statuses[header.rcode] ?? String(header.rcode),
  };
}

function dataOf({ address, priority, weight, port, target }: Resource): string {
  return address ?? `${priority} ${weight} ${port} ${target}.`;
}
