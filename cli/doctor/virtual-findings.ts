// What `doctor` says about the way from a virtual name to the proxy, and about the firewall on it. Pure.

import { type ClosedChain, closedChains } from '../../network/nft/closed-chains.ts';
import type { Setup } from '../../network/virtual/machine-setup.ts';
import { rangeRisk } from '../../network/virtual/range.ts';
import type { TestedWay } from '../../network/virtual/way-test.ts';
import { listed } from '../format/columns.ts';
import { type Finding, ok, problem, warning } from './finding.ts';

const subject = 'virtual addresses';
const fullShare = 0.9;

export function virtualFindings(way: TestedWay): Finding[] {
  const { name, overlaps, setup } = way;
  const advice = 'programs cannot reach these networks over TCP; set up another range, and give that to the host';
  const found = [
    ...(overlaps.length === 0 ? [] : [problem(subject, `${setup.range} overlaps ${listed(overlaps)}`, advice)]),
    ...spaceFindings(way),
    ...nameFindings(way),
    ...connectionFindings(way),
    ...containerFindings(way),
    ...ruleFindings(way),
  ];
  return found.length > 0 ? found : [ok(subject, `${name} resolves, and ${setup.range} leads to the proxy`)];
}

function spaceFindings({ setup: { range }, taken }: TestedWay): Finding[] {
  if (taken < fullShare * range.capacity) return [];
  const text = `${taken} of the ${range.capacity} addresses in ${range} are taken`;
  const advice = 'a new name gets SERVFAIL when none is left that was unused for 35 days; set up a larger range';
  return [(taken < range.capacity ? warning : problem)(subject, text, advice)];
}

function ruleFindings({ rules }: TestedWay): Finding[] {
  const ours = rules?.nft.split(/^table /m).find((table) => table.startsWith('ip rollcall {'));
  if (ours === undefined || ours.includes('chain sign {')) return [];
  const text = 'the set-up lacks some rules, so a name without an instance accepts connections';
  return [warning(subject, text, 'run "rollcall virtual setup" again; if that warns too, upgrade nftables')];
}

function nameFindings({ found, name, setup: { range } }: TestedWay): Finding[] {
  if (!(found instanceof Error) && found.includes(range.testAddress)) return [];
  const result = found instanceof Error ? found.message : found.join(', ') || 'no address';
  const advice =
    `the set-up has ${range}, and the host must run with the same range ("systemctl restart rollcall-virtual" applies a new one); ` +
    'and the resolver must ask the host on this machine: see docs/reference/dns-forwarding.md';
  return [problem(subject, `${name} should be ${range.testAddress}, but the resolver says: ${result}`, advice)];
}

function connectionFindings({ outcome, rules, setup }: TestedWay): Finding[] {
  const { port, range } = setup;
  const way = `a connection to ${range.testAddress}`;
  if (outcome === 'greeted') return [];
  if (rules === undefined ? outcome === 'EHOSTUNREACH' : !rules.nft.includes('table ip rollcall {')) {
    const advice = `run "rollcall virtual setup" again with its flags; the unit rollcall-virtual does that after each reload of the firewall`;
    return [problem(subject, `the nftables table rollcall is missing, so ${way} fails`, advice)];
  }
  const closed = closedChains(rules).filter((chain) => !opens(chain, setup, 'lo'));
  if (closed.length > 0)
    return closed.map((chain) => problem(subject, `${way} fails: ${dropText(chain)}`, openingOf(chain, setup)));
  if (outcome === 'ECONNREFUSED') {
    const text = `nothing listens on ${range.gateway}:${port}, so ${way} is refused`;
    return [
      problem(
        subject,
        text,
        `start the host with --virtual-range ${range}; if it runs, its log says why, for example that the set-up belongs to another host`,
      ),
    ];
  }
  if (outcome === 'foreign') {
    const advice = `the host may be frozen, or another program has the port: ss -ltnp 'sport = ${port}'`;
    return [problem(subject, `${way} is accepted, but the proxy does not answer`, advice)];
  }
  const risk = rangeRisk(range);
  const asRoot = rules === undefined ? '; as root, doctor names the chain' : '';
  return [
    problem(
      subject,
      `${way} fails with ${outcome}`,
      `let the firewall accept TCP to ${range.gateway}:${port}${asRoot}${risk === undefined ? '' : `; ${risk}`}`,
    ),
  ];
}

/** Their packets cannot be sent from here, so this reads the rules. */
function containerFindings({ rules, setup }: TestedWay): Finding[] {
  return closedChains(rules).flatMap((chain) => {
    const blocked = setup.interfaces.filter((name) => chain.hook === 'input' && !opens(chain, setup, name));
    const text = `containers behind ${blocked.join(', ')} may not reach the proxy: ${dropText(chain)}`;
    return blocked.length === 0 ? [] : [warning(subject, text, openingOf(chain, setup))];
  });
}

/** Whether a rule seems to accept the connections that come through this interface. */
function opens({ hook, rules }: ClosedChain, { port, range }: Setup, device: string): boolean {
  const accepting = rules.filter((line) => /\baccept\b/i.test(line) && !line.includes('policy '));
  return accepting.some((line) => {
    const words = line
      .replace(/counter packets \d+ bytes \d+/, '')
      .split(/[\s",{}]+/)
      .filter(Boolean);
    // On the way out, a packet has the bridge as its interface, although it arrives on loopback.
    const isOfInterface = hook === 'input' && words.length <= 6 && !line.includes('dport') && words.includes(device);
    return (
      isOfInterface ||
      line.includes(range.gateway) ||
      words.includes(String(port)) ||
      /ct status dnat accept/.test(line)
    );
  });
}

function dropText({ name }: ClosedChain): string {
  return `the firewall's chain ${name} drops by default`;
}

function openingOf({ hook, iptables, name, rules }: ClosedChain, { port, range }: Setup): string {
  if (rules.some((rule) => rule.includes(' ufw-')))
    return `run "ufw allow ${hook === 'input' ? 'in' : 'out'} proto tcp to ${range.gateway} port ${port}"`;
  const command =
    iptables === undefined
      ? `nft insert rule ${name} ip daddr ${range.gateway} tcp dport ${port} accept`
      : `${iptables} -I ${hook.toUpperCase()} -d ${range.gateway} -p tcp --dport ${port} -j ACCEPT`;
  return `run "${command}", and add that rule to the settings of the firewall`;
}
