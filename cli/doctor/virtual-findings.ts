// What `doctor` says about the way from a virtual name to the proxy, and about the firewall on it. Pure.

import type { Setup } from '../../registry/virtual/machine-setup.ts';
import { listed } from '../format/columns.ts';
import type { TestedWay } from '../virtual/way-test.ts';
import { type Finding, ok, problem, warning } from './finding.ts';

const subject = 'virtual addresses';

/** A chain of another table that drops what none of its rules accepts. */
interface ClosedChain {
  readonly hook: 'input' | 'output';
  /** For people: `inet filter input`. */
  readonly name: string;
  /** The whole table, because the chain may jump to others. */
  readonly rules: string;
}

export function virtualFindings(way: TestedWay): Finding[] {
  const { name, overlaps, setup } = way;
  const advice = 'programs cannot reach these networks over TCP; set up another range, and give that to the host';
  const found = [
    ...(overlaps.length === 0 ? [] : [problem(subject, `${setup.range} overlaps ${listed(overlaps)}`, advice)]),
    ...nameFindings(way),
    ...connectionFindings(way),
    ...containerFindings(way),
  ];
  return found.length > 0 ? found : [ok(subject, `${name} resolves, and ${setup.range} leads to the proxy`)];
}

function nameFindings({ found, name, setup: { range } }: TestedWay): Finding[] {
  if (!(found instanceof Error) && found.includes(range.testAddress)) return [];
  const result = found instanceof Error ? found.message : found.join(', ') || 'no address';
  const advice = `this machine's resolver must ask the host on this machine, which needs --virtual-range ${range}; see docs/dns-forwarding.md`;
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
    return [problem(subject, text, `start the host with --virtual-range ${range}; if it runs, its log says why`)];
  }
  if (outcome === 'foreign') {
    const advice = `the host may be frozen, or another program has the port: ss -ltnp 'sport = ${port}'`;
    return [problem(subject, `${way} is accepted, but the proxy does not answer`, advice)];
  }
  const asRoot = rules === undefined ? '; as root, doctor names the chain' : '';
  return [
    problem(
      subject,
      `${way} fails with ${outcome}`,
      `let the firewall accept TCP to ${range.gateway}:${port}${asRoot}`,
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

function closedChains(rules: TestedWay['rules']): ClosedChain[] {
  const tables = rules?.nft.split(/^(?=table )/m).filter((text) => /^table (ip|inet) (?!rollcall )/.test(text)) ?? [];
  const ofNft = tables.flatMap((text) =>
    text.split(/^\tchain /m).flatMap((chain): ClosedChain[] => {
      const hook = /type filter hook (input|output) /.exec(chain)?.[1] as ClosedChain['hook'] | undefined;
      const drops = /policy drop;|^\t\t(counter packets \d+ bytes \d+ )?(drop|reject)\b/m.test(chain);
      const name = `${text.slice('table '.length, text.indexOf(' {'))} ${chain.slice(0, chain.indexOf(' {'))}`;
      return hook !== undefined && drops ? [{ hook, name, rules: text }] : [];
    }),
  );
  const legacy = rules?.iptables ?? '';
  const ofIptables = (['input', 'output'] as const)
    .filter((hook) => new RegExp(`^(:${hook} DROP|-A ${hook} -j (DROP|REJECT))`, 'im').test(legacy))
    .map((hook) => ({ hook, name: `${hook.toUpperCase()} of iptables`, rules: legacy }));
  return [...ofNft, ...ofIptables];
}

/** Whether a rule seems to accept the connections that come through this interface. */
function opens({ hook, rules }: ClosedChain, { port, range }: Setup, device: string): boolean {
  const accepting = rules.split('\n').filter((line) => /\baccept\b/i.test(line) && !line.includes('policy '));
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

function openingOf({ name }: ClosedChain, { port, range }: Setup): string {
  return `let ${name} accept TCP to ${range.gateway} port ${port}; in nftables: ip daddr ${range.gateway} tcp dport ${port} accept`;
}
