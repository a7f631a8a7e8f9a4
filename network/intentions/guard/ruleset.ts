// Translates a plan into the sets and chains of one nftables table. ../verdict.ts says what they mean,
// and ../DESIGN.md why they track no connections. Operators save their firewall with `nft list ruleset`,
// so use only what nft can print and read again. Pure.

import { contains, memberTest, parseNetwork } from '../../../common/host/network.ts';
import { type Place, probeSegmentBytes } from '../../../registry/model/guard-records.ts';
import { deleteTable, flushTable } from '../../nft/script.ts';
import { type Door, digestOf, type Plan } from '../plan.ts';

export const table = 'inet rollcall_guard';
/** The kernel notes this many senders of each kind at a door, for this long. */
export const sendersMax = 128;
export const notedSeconds = 3_600;

export interface Ruleset {
  /** Definitions by name. A name always has the same definition, so a set can stay when the rules change. */
  readonly sets: ReadonlyMap<string, string>;
  readonly chains: ReadonlyMap<string, readonly string[]>;
}

const families = [
  { ip: 'ip', type: 'ipv4_addr', has: (address: string): boolean => !address.includes(':') },
  { ip: 'ip6', type: 'ipv6_addr', has: (address: string): boolean => address.includes(':') },
] as const;

/** -300 is before connection tracking and NAT, and 300 after them. */
const hooks: Readonly<Record<string, number>> = { prerouting: -300, output: -300, postrouting: 300 };
const transports = 'meta l4proto { tcp, udp }';
const syn = 'tcp flags & (syn | ack) == syn';
const reset = 'meta l4proto tcp reject with tcp reset';
/** With TCP Fast Open, a SYN can carry data. */
const bareSyn = `${syn} tcp option 34 missing`;
/** Linux forgets an unfinished handshake within two minutes, also with SYN cookies. */
const probeSeconds = 180;
/** Linux takes the ports of outgoing connections from here on. */
const ephemeralPortMin = 32_768;

/** The sets in which the kernel notes the refused senders of a door. */
export function notesOf(id: number): readonly string[] {
  return ['ip', 'ip6', 'user'].map((kind) => `seen_${kind}_${id}`);
}

export function rulesetOf(plan: Plan): Ruleset {
  const rules = new Rules();
  if (plan.doors.length > 0) {
    addCommon(rules, plan);
    addDispatch(rules, plan, { hook: 'prerouting', chain: 'machines', condition: 'iif != "lo" ' });
    addDispatch(rules, plan, { hook: 'output', chain: 'programs', condition: '' });
    for (const [at, door] of plan.doors.entries()) addDoor(rules, plan, door, at);
  }
  addStamp(rules, plan.stamped);
  if (rules.chains.size > 0) rules.add('plan_digest', `return comment "${digestOf([...rules.chains])}"`);
  return rules;
}

/**
 * The input of `nft -f`, which applies it in one step. With the names that the kernel has, the table stays,
 * and so does what its sets have noted.
 */
export function scriptOf({ chains, sets }: Ruleset, present?: Record<'chains' | 'sets', readonly string[]>): string {
  if (chains.size === 0) return deleteTable(table);
  const head = (name: string): string[] => (name in hooks ? [`type filter hook ${name} priority ${hooks[name]}`] : []);
  return [
    `${present === undefined ? deleteTable(table) : flushTable(table)}table ${table} {`,
    ...Array.from(sets, ([name, definition]) => `set ${name} { ${definition} }`),
    ...Array.from(chains, ([name, rules]) => `chain ${name} {\n${[...head(name), ...rules].join('\n')}\n}`),
    '}',
    ...(present?.chains ?? []).flatMap((name) => (chains.has(name) ? [] : `delete chain ${table} ${name}`)),
    ...(present?.sets ?? []).flatMap((name) => (sets.has(name) ? [] : `delete set ${table} ${name}`)),
    '',
  ].join('\n');
}

class Rules implements Ruleset {
  readonly sets = new Map<string, string>();
  readonly chains = new Map<string, string[]>();

  add(chain: string, ...rules: readonly string[]): void {
    if (rules.length > 0) this.chains.set(chain, [...(this.chains.get(chain) ?? []), ...rules]);
  }

  /** A set that rules fill. When it is full, a rule that would add to it ends there. */
  notes(name: string, type: string, { seconds = notedSeconds, size = sendersMax } = {}): void {
    this.sets.set(name, `type ${type}; flags dynamic, timeout; timeout ${seconds}s; size ${size};`);
  }

  /** One condition for each kind of source. Single addresses are in a hash table, whose size costs no time. */
  matches(field: 'saddr' | 'daddr', sources: readonly string[]): string[] {
    return families.flatMap(({ has, ip, type }) => {
      const single = sources.filter((source) => has(source) && !source.includes('/'));
      const ranges = [...new Set(sources)].flatMap((it) => (has(it) && it.includes('/') ? parseNetwork(it)! : []));
      // nft refuses intervals that overlap.
      const widest = ranges.filter((range) => !ranges.some((other) => other !== range && contains(other, range)));
      const name = `${ip}_${digestOf(single)}`;
      if (single.length > 0) this.sets.set(name, `type ${type}; elements = ${listOf(single)};`);
      return [...(single.length > 0 ? [`@${name}`] : []), ...widest.map(({ text }) => text)].map(
        (it) => `${ip} ${field} ${it}`,
      );
    });
  }
}

function addCommon(rules: Rules, plan: Plan): void {
  rules.notes('knocked', 'inet_service', { size: 65_535 });
  const high = portsOf(plan.doors.filter(({ isRemote }) => !isRemote)).filter((port) => port >= ephemeralPortMin);
  rules.add('harmless', 'tcp flags & rst == rst accept');
  for (const { ip, type } of families) {
    const [pair, answer] = [`${type} . inet_service . inet_service`, `${ip} saddr . tcp sport . tcp dport`];
    rules.notes(`answers_${ip}`, pair, { seconds: 86_400, size: 4_096 });
    rules.notes(`queries_${ip}`, pair, { seconds: 30, size: 4_096 });
    rules.add(
      'harmless',
      `tcp flags & (syn | ack) == syn | ack update @answers_${ip} { ${answer} } accept`,
      `tcp flags & syn == 0 ${answer} @answers_${ip} update @answers_${ip} { ${answer} } accept`,
      `${ip} saddr . udp sport . udp dport @queries_${ip} accept`,
    );
    // Any other datagram may be the answer of an instance to its client.
    for (const [ports, condition] of [
      [high, 'udp dport < 1024'],
      [high.filter((port) => plan.tcpOnly.includes(port)), ''],
    ] as const) {
      const query = `update @queries_${ip} { ${ip} daddr . udp dport . udp sport }`;
      if (ports.length > 0) rules.add('postrouting', `udp sport ${listOf(ports)} ${condition} ${query}`);
    }
  }
  rules.add('refuse', `${syn} drop`, reset, 'drop');
}

/** Sends each packet to the chain of its door. Other ports cost one lookup. */
function addDispatch(rules: Rules, { doors, spared }: Plan, way: Record<'chain' | 'condition' | 'hook', string>): void {
  const { chain, condition, hook } = way;
  rules.add(hook, `${transports} th dport ${listOf(portsOf(doors))} ${condition}jump ${chain}`);
  rules.add(chain, ...atPlaces(spared).map((match) => `${match} accept`));
  for (const [at, { places }] of doors.entries()) {
    rules.add(chain, ...atPlaces(places).map((match) => `${match} goto ${chain}_${at}`));
  }
  for (const [at, { ports }] of doors.entries()) {
    const own = 'fib daddr type { local, broadcast, multicast, anycast }';
    if (ports.length > 0) rules.add(chain, `th dport ${listOf(ports)} ${own} goto ${chain}_${at}`);
  }
}

function addDoor(rules: Rules, { probers, tcpOnly, trusted }: Plan, door: Door, at: number): void {
  const { id, isEnforced, isRemote, sources, users } = door;
  const notes = notesOf(id);
  for (const [index, type] of ['ipv4_addr', 'ipv6_addr', 'uid'].entries()) rules.notes(notes[index]!, type);
  // A SYN alone is no caller: it may be a probe, or one that the firewall stops. Nor is a datagram that nobody takes.
  const idle = [syn, ...(isRemote || tcpOnly.length === 0 ? [] : [`udp dport ${listOf(tcpOnly)}`])];
  const exceptions = ['jump harmless', ...(isEnforced ? [] : idle.map((match) => `${match} accept`))];
  const knock = 'update @knocked { th dport }';
  const [isKept, probing] = [memberTest(door.kept), isRemote || !isEnforced ? [] : probers];
  const [keptProbers, otherProbers] = [probing.filter(isKept), probing.filter((address) => !isKept(address))];
  rules.add(
    `machines_${at}`,
    ...rules.matches('saddr', sources).map((match) => `${match} accept`),
    ...probesOfKept(rules, keptProbers),
    ...rules.matches('saddr', door.kept).map((match) => `${match} tcp flags & syn == 0 accept`),
    ...exceptions,
    ...rules.matches('saddr', otherProbers).map((match) => `${match} ${bareSyn} accept`),
    ...families.map(({ ip }, index) => `update @${notes[index]} { ${ip} saddr }`),
    knock,
    isEnforced ? 'goto refuse' : 'accept',
  );
  // A packet without a user matches no comparison. It ends a closed connection, or is the kernel's own.
  rules.add(
    `programs_${at}`,
    users === undefined ? 'accept' : `meta skuid != ${listOf([0, ...trusted, ...users])} goto user_${at}`,
  );
  if (users === undefined) return;
  // An open connection is left to the guard, which resets both of its ends.
  const verdict = isEnforced ? [`${syn} reject with tcp reset`, 'drop'] : ['accept'];
  rules.add(`user_${at}`, ...exceptions, `update @${notes[2]} { meta skuid }`, knock, ...verdict);
}

/**
 * All but the SYN of a kept machine passes, so with its SYN it would have a connection. Only a marked SYN
 * passes therefore. Any program can set the mark, so nothing may follow it but a reset.
 */
function probesOfKept(rules: Rules, addresses: readonly string[]): string[] {
  return families.flatMap(({ has, ip, type }) =>
    rules.matches('saddr', addresses.filter(has)).flatMap((match) => {
      const [set, ends] = [`probes_${ip}`, `${ip} saddr . tcp sport . ${ip} daddr . tcp dport`];
      rules.notes(set, `${type} . inet_service . ${type} . inet_service`, { seconds: probeSeconds, size: 65_535 });
      return [
        `${match} ${bareSyn} tcp option maxseg size ${probeSegmentBytes} update @${set} { ${ends} } accept`,
        `${match} tcp flags & (syn | rst) == 0 ${ends} @${set} goto refuse`,
      ];
    }),
  );
}

/** nft cannot copy a user id into a packet, except bit by bit. The urgent pointer says that it has. */
function addStamp(rules: Rules, networks: readonly string[]): void {
  if (networks.length === 0) return;
  rules.add('output', ...rules.matches('daddr', networks).map((match) => `${match} ${syn} goto stamp`));
  const bits = Array.from({ length: 32 }, (_, at) => 2 ** at);
  rules.add('stamp', ...bits.map((bit) => `meta skuid & ${bit} != 0 tcp ackseq set tcp ackseq | ${bit}`));
  rules.add('stamp', 'meta skuid != 4294967295 tcp urgptr set 1');
}

function atPlaces(places: readonly Place[]): string[] {
  return families.flatMap(({ has, ip }) => {
    const pairs = places.flatMap(({ address, port }) => (has(address) ? `${address} . ${port}` : []));
    return pairs.length === 0 ? [] : `${ip} daddr . th dport ${listOf(pairs)}`;
  });
}

export function portsOf(doors: readonly Door[]): number[] {
  return [...new Set(doors.flatMap(({ places, ports }) => [...ports, ...places.map(({ port }) => port)]))];
}

function listOf(values: readonly (number | string)[]): string {
  return `{ ${[...new Set(values)].join(', ')} }`;
}
