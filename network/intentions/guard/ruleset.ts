// Translates a plan into the guard's nftables table. ../verdict.ts gives the same verdicts in TypeScript. Pure.
//
// Each rule of the plan (its field `doors`) guards some ports of one service, and gets chains that end with its
// position N. A packet to such a port takes one of three paths:
//
//   from another machine, before NAT:  prerouting → machines → machines_N → accept, or refuse
//   from another machine, after NAT:   translated → arrivals → arrivals_N → accept, detour_N or machines_N
//   from a program on this machine:    output     → programs → programs_N → accept, or user_N
//
// With `--calls-via`, machines_N first sends the packets of all other interfaces to outside_N.
//
// The fields of a plan that choose the branches:
//
//   isEnforced  a refused sender is dropped; otherwise it is only recorded
//   isRemote    the rule filters what this machine forwards to instances on other machines
//   kept        senders that keep their open connections, but get no new ones
//   probers     the core nodes, which probe ports with a bare SYN
//   detour      how the rule treats packets that NAT has led to its ports
//   spared      addresses at which a guarded port stays open
//
// The table tracks no connections. So the chain `harmless` recognizes replies to this machine's own connections whose
// local port happens to be guarded. A packet that has passed a rule before NAT carries the rule's token in
// `meta priority`, and is not judged again. If NAT leads it to a port without a rule, the chain `doorless` records that.

import { memberTest } from '../../../common/host/network.ts';
import type { Endpoint } from '../../../registry/records/intentions/guard-records.ts';
import { probeSegmentBytes, testSegmentBytes } from '../../../registry/records/intentions/probe-segments.ts';
import { type Detour, digestOf, type FirewallRule, type Plan } from '../plan.ts';
import { families, listOf, type Ruleset, TableBuilder } from './nft-table.ts';

/** The ports with new denials, and those with new NAT targets. They say which other sets are worth reading. */
export const newsSets = { denied: 'knocked', natTargets: 'led' } as const;

const transports = 'meta l4proto { tcp, udp }';
const syn = 'tcp flags & (syn | ack) == syn';
const reset = 'meta l4proto tcp reject with tcp reset';
/** With TCP Fast Open, a SYN can carry data. */
const bareSyn = `${syn} tcp option 34 missing`;
const rst = 'tcp flags & rst == rst';
const probeSyn = `${syn} tcp option maxseg size { ${probeSegmentBytes}, ${testSegmentBytes} }`;
const recordPort = `update @${newsSets.denied} { th dport }`;
/** Linux forgets an unfinished handshake within two minutes, also with SYN cookies. */
const probeSeconds = 180;
/** Linux takes the ports of outgoing connections from here on. */
const ephemeralPortMin = 32_768;

interface PlacedRule extends FirewallRule {
  /** Its position in the plan, with which the names of its chains end. */
  readonly at: number;
  /** The statements that let datagrams pass for which no program listens. */
  readonly idle: readonly string[];
}

/** The sets in which the kernel records the refused senders of a rule. */
export function senderSetsOf(id: number): readonly string[] {
  return ['ip', 'ip6', 'user'].map((kind) => `seen_${kind}_${id}`);
}

/** The sets in which the kernel records where NAT leads from the rules with this token: to this machine, and beyond it. */
export function natSetsOf(token: number): Readonly<Record<'local' | 'forwarded', string>> {
  return { local: `leads_${token}`, forwarded: `exits_${token}` };
}

export function rulesetOf(plan: Plan): Ruleset {
  const nft = new TableBuilder();
  if (plan.doors.length > 0) {
    addCommon(nft, plan);
    addHooks(nft, plan);
    for (const [at, rule] of plan.doors.entries()) addRule(nft, plan, rule, at);
  }
  addUserTag(nft, plan.stamped);
  if (nft.chains.size > 0) nft.add('plan_digest', `return comment "${digestOf([...nft.chains])}"`);
  return nft;
}

/** The chains `harmless` and `refuse`, which all rules share, and the sets that remember this machine's own requests. */
function addCommon(nft: TableBuilder, plan: Plan): void {
  for (const name of Object.values(newsSets)) nft.dynamicSet(name, 'inet_service', { size: 65_535 });
  const high = portsOf(plan.doors.filter(({ isRemote }) => !isRemote)).filter((port) => port >= ephemeralPortMin);
  for (const { ip, type } of families) {
    const [pair, answer] = [`${type} . inet_service . inet_service`, `${ip} saddr . tcp sport . tcp dport`];
    nft.dynamicSet(`answers_${ip}`, pair, { seconds: 86_400, size: 4_096 });
    nft.dynamicSet(`queries_${ip}`, pair, { seconds: 30, size: 4_096 });
    nft.add(
      'harmless',
      // A SYN-ACK answers a connection of this machine, whose later packets then pass too.
      `tcp flags & (syn | ack) == syn | ack update @answers_${ip} { ${answer} } accept`,
      `tcp flags & syn == 0 ${answer} @answers_${ip} update @answers_${ip} { ${answer} } accept`,
      // The reply to a datagram that `postrouting` has noted.
      `${ip} saddr . udp sport . udp dport @queries_${ip} accept`,
    );
    // A datagram from a guarded port is a request if it goes to a well-known port, or if the port's service has no UDP.
    // Any other may be the answer of an instance to its client, which must not admit that client.
    for (const [ports, condition] of [
      [high, 'udp dport < 1024'],
      [high.filter((port) => plan.tcpOnly.includes(port)), ''],
    ] as const) {
      const query = `update @queries_${ip} { ${ip} daddr . udp dport . udp sport }`;
      if (ports.length > 0) nft.add('postrouting', `udp sport ${listOf(ports)} ${condition} ${query}`);
    }
  }
  nft.add('refuse', `${syn} drop`, reset, 'drop');
}

/** Sends each packet to the chain of its rule, before and after NAT. Other ports cost one lookup each time. */
function addHooks(nft: TableBuilder, plan: Plan): void {
  const [guarded, outer] = [`${transports} th dport ${listOf(portsOf(plan.doors))}`, 'iif != "lo"'];
  nft.add('prerouting', `${guarded} ${outer} jump machines`);
  nft.add('translated', `${guarded} ${outer} jump arrivals`, 'meta priority != none jump doorless');
  for (const hook of ['output', 'translated_output']) nft.add(hook, `${guarded} jump programs`);
  addDispatch(nft, plan, 'programs', (_, at) => `goto programs_${at}`);
  addDispatch(nft, plan, 'machines', ({ detour }, at) =>
    detour ? `meta priority set ${detour.token} goto machines_${at}` : `goto machines_${at}`,
  );
  addDispatch(nft, plan, 'arrivals', ({ detour, isRemote }, at) =>
    detour ? `goto arrivals_${at}` : isRemote ? `goto machines_${at}` : 'accept',
  );
  for (const token of tokensOf(plan.doors)) {
    const { forwarded, local } = natSetsOf(token);
    for (const [set, target] of [
      [local, 'local'],
      [forwarded, '!= local'],
    ] as const) {
      const records = [set, newsSets.natTargets].map((name) => `update @${name} { th dport }`).join(' ');
      nft.dynamicSet(set, 'inet_service');
      nft.add('doorless', `meta priority ${token} ${syn} fib daddr type ${target} ${records}`);
    }
    nft.add('doorless', `meta priority ${token} meta priority set none`);
  }
  nft.add('doorless', 'accept');
}

function addDispatch(
  nft: TableBuilder,
  plan: Plan,
  chain: string,
  verdictOf: (rule: FirewallRule, at: number) => string,
): void {
  nft.add(chain, ...atPlaces(plan.spared).map((match) => `${match} accept`));
  for (const [at, rule] of plan.doors.entries()) {
    nft.add(chain, ...atPlaces(rule.places).map((match) => `${match} ${verdictOf(rule, at)}`));
  }
  for (const [at, rule] of plan.doors.entries()) {
    const own = 'fib daddr type { local, broadcast, multicast, anycast }';
    if (rule.ports.length > 0) nft.add(chain, `th dport ${listOf(rule.ports)} ${own} ${verdictOf(rule, at)}`);
  }
}

function addRule(nft: TableBuilder, plan: Plan, rule: FirewallRule, at: number): void {
  const { detour, isEnforced, isRemote, via } = rule;
  // No program listens for UDP at these ports, so the log need not report such datagrams as callers.
  const idle = isEnforced || isRemote || plan.tcpOnly.length === 0 ? [] : [`udp dport ${listOf(plan.tcpOnly)} accept`];
  const placed = { ...rule, at, idle };
  if (via !== undefined) addOutside(nft, placed, via);
  addMachines(nft, placed, isRemote ? [] : plan.probers);
  if (detour !== undefined) addAfterNat(nft, placed, detour);
  addPrograms(nft, placed, plan.trusted);
}

/** Refuses what arrives on an interface that `--calls-via` does not name. */
function addOutside(nft: TableBuilder, rule: PlacedRule, via: NonNullable<FirewallRule['via']>): void {
  const { at, idle, isEnforced } = rule;
  nft.add(`machines_${at}`, `iifname != ${listOf(via.interfaces.map((name) => `"${name}"`))} goto outside_${at}`);
  nft.add(
    `outside_${at}`,
    `th dport >= ${ephemeralPortMin} jump harmless`,
    ...idle,
    ...(isEnforced ? refusedHandshakes(nft, []) : loggedHandshakes(nft, [])),
    ...recordSenders(nft, via.id),
    isEnforced ? 'goto refuse' : 'accept',
  );
}

/** Judges other machines by their address. */
function addMachines(nft: TableBuilder, rule: PlacedRule, probers: readonly string[]): void {
  const { at, id, idle, isEnforced, kept, sources } = rule;
  const isKept = memberTest(kept);
  const otherProbers = probers.filter((address) => !isKept(address));
  nft.add(
    `machines_${at}`,
    ...nft.matches('saddr', sources).map((match) => `${match} accept`),
    ...(isEnforced ? probesOfKept(nft, probers.filter(isKept)) : []),
    ...nft.matches('saddr', kept).map((match) => `${match} tcp flags & syn == 0 accept`),
    'jump harmless',
    ...idle,
    ...(isEnforced ? refusedHandshakes(nft, otherProbers) : loggedHandshakes(nft, probers)),
    ...recordSenders(nft, id),
    isEnforced ? 'goto refuse' : 'accept',
  );
}

/** Judges the programs of this machine by their user. Root and the `trusted` users always pass. */
function addPrograms(nft: TableBuilder, rule: PlacedRule, trusted: readonly number[]): void {
  const { at, id, idle, isEnforced, users } = rule;
  // A packet without a user matches no comparison. It ends a closed connection, or is the kernel's own.
  nft.add(
    `programs_${at}`,
    users === undefined ? 'accept' : `meta skuid != ${listOf([0, ...trusted, ...users])} goto user_${at}`,
  );
  if (users === undefined) return;
  // An open connection is left to the guard, which resets both of its ends.
  const ofSyn = isEnforced ? 'reject with tcp reset' : 'accept';
  const records = [`update @${senderSetsOf(id)[2]} { meta skuid }`, recordPort];
  const verdict = isEnforced ? [`${syn} ${ofSyn}`, 'drop'] : ['accept'];
  const unrecorded = ['jump harmless', `${rst} accept`, ...idle, `${probeSyn} ${ofSyn}`];
  nft.add(`user_${at}`, ...unrecorded, ...records, ...verdict);
}

/**
 * A packet that is between the two hooks while the rules change may lack its token. So a packet of an open
 * connection is neither recorded nor answered here. The guard finds and ends the connections that came by way of NAT.
 */
function addAfterNat(nft: TableBuilder, { at, idle, isEnforced }: PlacedRule, detour: Detour): void {
  const verdict = isEnforced ? 'drop' : 'accept';
  const toDetour = nft.matches('saddr', detour.machines).map((match) => `${match} goto detour_${at}`);
  const judgedBeforeNat = `meta priority ${detour.token} meta priority set none accept`;
  nft.add(`arrivals_${at}`, judgedBeforeNat, ...toDetour, `goto machines_${at}`);
  const senders = recordSenders(nft, detour.id);
  if (toDetour.length === 0) return;
  const unrecorded = ['tcp flags & syn == 0', probeSyn].map((match) => `${match} ${verdict}`);
  nft.add(`detour_${at}`, 'jump harmless', `${rst} accept`, ...idle, ...unrecorded, ...senders, verdict);
}

function recordSenders(nft: TableBuilder, id: number): string[] {
  const records = senderSetsOf(id);
  for (const [index, type] of ['ipv4_addr', 'ipv6_addr', 'uid'].entries()) nft.dynamicSet(records[index]!, type);
  return [...families.map(({ ip }, index) => `update @${records[index]} { ${ip} saddr }`), recordPort];
}

/** The SYN of a core node passes, unless it tests the guard. No probe is recorded. */
function refusedHandshakes(nft: TableBuilder, probers: readonly string[]): string[] {
  return [
    `${rst} accept`,
    `${syn} tcp option maxseg size ${testSegmentBytes} drop`,
    ...nft.matches('saddr', probers).map((match) => `${match} ${bareSyn} accept`),
    `${probeSyn} drop`,
  ];
}

/**
 * A SYN alone is no caller, because the firewall may stop it. Whatever follows it is one, also the reset with which a
 * load balancer ends its check. Probes are the exception, and so are core nodes, whose SYN `enforce` lets pass.
 */
function loggedHandshakes(nft: TableBuilder, probers: readonly string[]): string[] {
  const ofProbes = families.flatMap((family) => {
    const { ends, set } = probeSet(nft, family);
    return [`${probeSyn} update @${set} { ${ends} }`, `tcp flags & psh == 0 ${ends} @${set} accept`];
  });
  return [...ofProbes, `${syn} accept`, ...nft.matches('saddr', probers).map((match) => `${match} ${rst} accept`)];
}

function probeSet(nft: TableBuilder, { ip, type }: (typeof families)[number]): Record<'ends' | 'set', string> {
  const set = `probes_${ip}`;
  nft.dynamicSet(set, `${type} . inet_service . ${type} . inet_service`, { seconds: probeSeconds, size: 65_535 });
  return { set, ends: `${ip} saddr . tcp sport . ${ip} daddr . tcp dport` };
}

/**
 * Admits the probes of a core node that may keep its old connections, but gets no new ones. All its packets but the
 * SYN pass already, so a SYN would give it a connection. Only the SYN of a probe passes, which has a special segment
 * size. Any program can set that size, so nothing may follow such a SYN but a reset.
 */
function probesOfKept(nft: TableBuilder, addresses: readonly string[]): string[] {
  return families.flatMap((family) =>
    nft.matches('saddr', addresses.filter(family.has)).flatMap((match) => {
      const { ends, set } = probeSet(nft, family);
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
function addUserTag(nft: TableBuilder, networks: readonly string[]): void {
  if (networks.length === 0) return;
  nft.add('output', ...nft.matches('daddr', networks).map((match) => `${match} ${syn} goto stamp`));
  const bits = Array.from({ length: 32 }, (_, at) => 2 ** at);
  nft.add('stamp', ...bits.map((bit) => `meta skuid & ${bit} != 0 tcp ackseq set tcp ackseq | ${bit}`));
  nft.add('stamp', 'meta skuid != 4294967295 tcp urgptr set 1');
}

function atPlaces(places: readonly Endpoint[]): string[] {
  return families.flatMap(({ has, ip }) => {
    const pairs = places.flatMap(({ address, port }) => (has(address) ? `${address} . ${port}` : []));
    return pairs.length === 0 ? [] : `${ip} daddr . th dport ${listOf(pairs)}`;
  });
}

export function portsOf(rules: readonly FirewallRule[]): number[] {
  return [...new Set(rules.flatMap(({ places, ports }) => [...ports, ...places.map(({ port }) => port)]))];
}

export function tokensOf(rules: readonly FirewallRule[]): number[] {
  return [...new Set(rules.flatMap(({ detour }) => detour?.token ?? []))];
}
