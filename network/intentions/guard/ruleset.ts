// Translates a plan into the sets and chains of one nftables table. ../verdict.ts says what they mean,
// and ../DESIGN.md why they track no connections. Operators save their firewall with `nft list ruleset`,
// so use only what nft can print and read again. Pure.
//
// A door is one firewall rule of the plan, and N is its position. A packet to a guarded port takes one of three paths:
//
//   from another machine, before NAT:  prerouting → machines → machines_N → accept, or refuse
//   from another machine, after NAT:   translated → arrivals → arrivals_N → accept, detour_N or machines_N
//   from a program on this machine:    output     → programs → programs_N → accept, or user_N
//
// With `--calls-via`, machines_N first sends the packets of all other interfaces to outside_N.
// `harmless` accepts replies to this machine's own connections whose port happens to be guarded. A packet that has
// passed a door carries the door's token through NAT, and `doorless` records it if it arrives at a port without a door.
// Dynamic sets ("notes") record the denied senders, which the guard reads. `knocked` and `led` list the ports with news.

import { contains, memberTest, parseNetwork } from '../../../common/host/network.ts';
import type { Endpoint } from '../../../registry/records/intentions/guard-records.ts';
import { probeSegmentBytes, testSegmentBytes } from '../../../registry/records/intentions/probe-segments.ts';
import { deleteTable, flushTable } from '../../nft/script.ts';
import { type Detour, digestOf, type FirewallRule, type Plan } from '../plan.ts';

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

/** -300 is before connection tracking and NAT, -99 right after the NAT of destinations, and 300 after all of them. */
const hooks: Readonly<Record<string, string>> = {
  prerouting: 'prerouting priority -300',
  translated: 'prerouting priority -99',
  output: 'output priority -300',
  translated_output: 'output priority -99',
  postrouting: 'postrouting priority 300',
};
const transports = 'meta l4proto { tcp, udp }';
const syn = 'tcp flags & (syn | ack) == syn';
const reset = 'meta l4proto tcp reject with tcp reset';
/** With TCP Fast Open, a SYN can carry data. */
const bareSyn = `${syn} tcp option 34 missing`;
const rst = 'tcp flags & rst == rst';
const probeSyn = `${syn} tcp option maxseg size { ${probeSegmentBytes}, ${testSegmentBytes} }`;
const knock = 'update @knocked { th dport }';
/** Linux forgets an unfinished handshake within two minutes, also with SYN cookies. */
const probeSeconds = 180;
/** Linux takes the ports of outgoing connections from here on. */
const ephemeralPortMin = 32_768;

/** The sets in which the kernel notes the refused senders of a door. */
export function notesOf(id: number): readonly string[] {
  return ['ip', 'ip6', 'user'].map((kind) => `seen_${kind}_${id}`);
}

/** The sets in which the kernel notes where NAT leads from the doors with this token: to this machine, and beyond it. */
export function leadsOf(token: number): readonly string[] {
  return [`leads_${token}`, `exits_${token}`];
}

export function rulesetOf(plan: Plan): Ruleset {
  const rules = new Rules();
  if (plan.doors.length > 0) {
    addCommon(rules, plan);
    addHooks(rules, plan);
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
  const head = (name: string): string[] => (name in hooks ? [`type filter hook ${hooks[name]}`] : []);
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
  // These two say which other sets are worth reading.
  for (const name of ['knocked', 'led']) rules.notes(name, 'inet_service', { size: 65_535 });
  const high = portsOf(plan.doors.filter(({ isRemote }) => !isRemote)).filter((port) => port >= ephemeralPortMin);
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

/** Sends each packet to the chain of its door, before and after NAT. Other ports cost one lookup each time. */
function addHooks(rules: Rules, plan: Plan): void {
  const [guarded, outer] = [`${transports} th dport ${listOf(portsOf(plan.doors))}`, 'iif != "lo"'];
  rules.add('prerouting', `${guarded} ${outer} jump machines`);
  rules.add('translated', `${guarded} ${outer} jump arrivals`, 'meta priority != none jump doorless');
  for (const hook of ['output', 'translated_output']) rules.add(hook, `${guarded} jump programs`);
  addDispatch(rules, plan, 'programs', (_, at) => `goto programs_${at}`);
  addDispatch(rules, plan, 'machines', ({ detour }, at) =>
    detour ? `meta priority set ${detour.token} goto machines_${at}` : `goto machines_${at}`,
  );
  addDispatch(rules, plan, 'arrivals', ({ detour, isRemote }, at) =>
    detour ? `goto arrivals_${at}` : isRemote ? `goto machines_${at}` : 'accept',
  );
  for (const token of tokensOf(plan.doors)) {
    for (const [at, set] of leadsOf(token).entries()) {
      const notes = [set, 'led'].map((name) => `update @${name} { th dport }`).join(' ');
      rules.notes(set, 'inet_service');
      rules.add('doorless', `meta priority ${token} ${syn} fib daddr type ${at === 0 ? '' : '!= '}local ${notes}`);
    }
    rules.add('doorless', `meta priority ${token} meta priority set none`);
  }
  rules.add('doorless', 'accept');
}

function addDispatch(
  rules: Rules,
  plan: Plan,
  chain: string,
  verdictOf: (door: FirewallRule, at: number) => string,
): void {
  rules.add(chain, ...atPlaces(plan.spared).map((match) => `${match} accept`));
  for (const [at, door] of plan.doors.entries()) {
    rules.add(chain, ...atPlaces(door.places).map((match) => `${match} ${verdictOf(door, at)}`));
  }
  for (const [at, door] of plan.doors.entries()) {
    const own = 'fib daddr type { local, broadcast, multicast, anycast }';
    if (door.ports.length > 0) rules.add(chain, `th dport ${listOf(door.ports)} ${own} ${verdictOf(door, at)}`);
  }
}

function addDoor(rules: Rules, plan: Plan, door: FirewallRule, at: number): void {
  const { detour, id, isEnforced, isRemote, sources, users, via } = door;
  // No program listens for UDP at these ports, so the log need not report such datagrams as callers.
  const idle = isEnforced || isRemote || plan.tcpOnly.length === 0 ? [] : [`udp dport ${listOf(plan.tcpOnly)} accept`];
  const [isKept, probers] = [memberTest(door.kept), isRemote ? [] : plan.probers];
  if (via !== undefined) {
    rules.add(`machines_${at}`, `iifname != ${listOf(via.interfaces.map((name) => `"${name}"`))} goto outside_${at}`);
    rules.add(
      `outside_${at}`,
      `th dport >= ${ephemeralPortMin} jump harmless`,
      ...idle,
      ...(isEnforced ? refusedHandshakes(rules, [], isKept) : loggedHandshakes(rules, [])),
      ...senderNotes(rules, via.id),
      isEnforced ? 'goto refuse' : 'accept',
    );
  }
  rules.add(
    `machines_${at}`,
    ...rules.matches('saddr', sources).map((match) => `${match} accept`),
    ...(isEnforced ? probesOfKept(rules, probers.filter(isKept)) : []),
    ...rules.matches('saddr', door.kept).map((match) => `${match} tcp flags & syn == 0 accept`),
    'jump harmless',
    ...idle,
    ...(isEnforced ? refusedHandshakes(rules, probers, isKept) : loggedHandshakes(rules, probers)),
    ...senderNotes(rules, id),
    isEnforced ? 'goto refuse' : 'accept',
  );
  if (detour !== undefined) addDetour(rules, detour, { at, idle, verdict: isEnforced ? 'drop' : 'accept' });
  // A packet without a user matches no comparison. It ends a closed connection, or is the kernel's own.
  rules.add(
    `programs_${at}`,
    users === undefined ? 'accept' : `meta skuid != ${listOf([0, ...plan.trusted, ...users])} goto user_${at}`,
  );
  if (users === undefined) return;
  // An open connection is left to the guard, which resets both of its ends.
  const ofSyn = isEnforced ? 'reject with tcp reset' : 'accept';
  const notes = [`update @${notesOf(id)[2]} { meta skuid }`, knock];
  const verdict = isEnforced ? [`${syn} ${ofSyn}`, 'drop'] : ['accept'];
  rules.add(`user_${at}`, 'jump harmless', `${rst} accept`, ...idle, `${probeSyn} ${ofSyn}`, ...notes, ...verdict);
}

/**
 * A packet that is between the two hooks while the rules change may lack its token. So a packet of an open
 * connection is neither noted nor answered here. The guard finds and ends the connections that have made a detour.
 */
function addDetour(rules: Rules, detour: Detour, door: { at: number; idle: readonly string[]; verdict: string }): void {
  const { at, idle, verdict } = door;
  const refused = rules.matches('saddr', detour.machines).map((match) => `${match} goto detour_${at}`);
  const passed = `meta priority ${detour.token} meta priority set none accept`;
  rules.add(`arrivals_${at}`, passed, ...refused, `goto machines_${at}`);
  const unnoted = ['tcp flags & syn == 0', probeSyn].map((match) => `${match} ${verdict}`);
  const rest = ['jump harmless', `${rst} accept`, ...idle, ...unnoted, ...senderNotes(rules, detour.id), verdict];
  if (refused.length > 0) rules.add(`detour_${at}`, ...rest);
}

function senderNotes(rules: Rules, id: number): string[] {
  const notes = notesOf(id);
  for (const [index, type] of ['ipv4_addr', 'ipv6_addr', 'uid'].entries()) rules.notes(notes[index]!, type);
  return [...families.map(({ ip }, index) => `update @${notes[index]} { ${ip} saddr }`), knock];
}

/** The SYN of a core node passes, unless it tests the guard. No probe is noted. */
function refusedHandshakes(rules: Rules, probers: readonly string[], isKept: (address: string) => boolean): string[] {
  const others = probers.filter((address) => !isKept(address));
  return [
    `${rst} accept`,
    `${syn} tcp option maxseg size ${testSegmentBytes} drop`,
    ...rules.matches('saddr', others).map((match) => `${match} ${bareSyn} accept`),
    `${probeSyn} drop`,
  ];
}

/**
 * A SYN alone is no caller, because the firewall may stop it. Whatever follows it is one, also the reset with which a
 * load balancer ends its check. Probes are the exception, and so are core nodes, whose SYN `enforce` lets pass.
 */
function loggedHandshakes(rules: Rules, probers: readonly string[]): string[] {
  const ofProbes = families.flatMap((family) => {
    const { ends, set } = probeNotes(rules, family);
    return [`${probeSyn} update @${set} { ${ends} }`, `tcp flags & psh == 0 ${ends} @${set} accept`];
  });
  return [...ofProbes, `${syn} accept`, ...rules.matches('saddr', probers).map((match) => `${match} ${rst} accept`)];
}

function probeNotes(rules: Rules, { ip, type }: (typeof families)[number]): Record<'ends' | 'set', string> {
  const set = `probes_${ip}`;
  rules.notes(set, `${type} . inet_service . ${type} . inet_service`, { seconds: probeSeconds, size: 65_535 });
  return { set, ends: `${ip} saddr . tcp sport . ${ip} daddr . tcp dport` };
}

/**
 * Admits the probes of a core node that may keep its old connections, but gets no new ones. All its packets but the
 * SYN pass already, so a SYN would give it a connection. Only the SYN of a probe passes, which has a special segment
 * size. Any program can set that size, so nothing may follow such a SYN but a reset.
 */
function probesOfKept(rules: Rules, addresses: readonly string[]): string[] {
  return families.flatMap((family) =>
    rules.matches('saddr', addresses.filter(family.has)).flatMap((match) => {
      const { ends, set } = probeNotes(rules, family);
      return [
        `${match} ${bareSyn} tcp option maxseg size ${probeSegmentBytes} update @${set} { ${ends} } accept`,
        `${match} tcp flags & (syn | rst) == 0 ${ends} @${set} goto refuse`,
      ];
    }),
  );
}

/**
 * Writes the caller's user id into unused fields of a SYN to a virtual address, so the proxy knows who calls. nft can
 * copy it only bit by bit. An urgent pointer of 1 marks a SYN that has the id.
 */
function addStamp(rules: Rules, networks: readonly string[]): void {
  if (networks.length === 0) return;
  rules.add('output', ...rules.matches('daddr', networks).map((match) => `${match} ${syn} goto stamp`));
  const bits = Array.from({ length: 32 }, (_, at) => 2 ** at);
  rules.add('stamp', ...bits.map((bit) => `meta skuid & ${bit} != 0 tcp ackseq set tcp ackseq | ${bit}`));
  rules.add('stamp', 'meta skuid != 4294967295 tcp urgptr set 1');
}

function atPlaces(places: readonly Endpoint[]): string[] {
  return families.flatMap(({ has, ip }) => {
    const pairs = places.flatMap(({ address, port }) => (has(address) ? `${address} . ${port}` : []));
    return pairs.length === 0 ? [] : `${ip} daddr . th dport ${listOf(pairs)}`;
  });
}

export function portsOf(doors: readonly FirewallRule[]): number[] {
  return [...new Set(doors.flatMap(({ places, ports }) => [...ports, ...places.map(({ port }) => port)]))];
}

export function tokensOf(doors: readonly FirewallRule[]): number[] {
  return [...new Set(doors.flatMap(({ detour }) => detour?.token ?? []))];
}

function listOf(values: readonly (number | string)[]): string {
  return `{ ${[...new Set(values)].join(', ')} }`;
}
