// Finds the chains of a firewall that drop by default, in the output of `nft list ruleset` and of
// `iptables-legacy-save`. Pure.

export interface FirewallRules {
  readonly nft: string;
  readonly iptables: string;
}

/** A chain of another table that drops what none of its rules accepts. */
export interface ClosedChain {
  readonly hook: 'input' | 'output';
  /** For people: `inet filter input`. */
  readonly name: string;
  /** Its own rules, and those of the chains that it jumps to. */
  readonly rules: readonly string[];
  /** The program that manages it, unless that is nft. */
  readonly iptables: string | undefined;
}

const hooks = ['input', 'output'] as const;

export function closedChains(rules: FirewallRules | undefined): ClosedChain[] {
  if (rules === undefined) return [];
  const tables = rules.nft.split(/^table /m).filter((text) => /^(ip|inet) (?!rollcall )/.test(text));
  return [...tables.flatMap(closedInTable), ...closedInLegacy(rules.iptables)];
}

function closedInTable(text: string): ClosedChain[] {
  const nameIn = (block: string): string => block.slice(0, block.indexOf(' {'));
  const [table = '', ...blocks] = text.split(/^\tchain /m);
  const chains = new Map(blocks.map((block) => [nameIn(block), block.split('\n')]));
  return blocks.flatMap((block) => {
    const hook = hooks.find((each) => block.includes(`type filter hook ${each} `));
    if (hook === undefined || !/policy drop;|^\t\t(counter packets \d+ bytes \d+ )?(drop|reject)\b/m.test(block))
      return [];
    const name = `${nameIn(table)} ${nameIn(block)}`;
    const iptables = name === `ip filter ${hook.toUpperCase()}` ? 'iptables' : undefined;
    return { hook, name, iptables, rules: reachedFrom(nameIn(block), chains) };
  });
}

function closedInLegacy(text: string): ClosedChain[] {
  const filter = text.split(/^\*/m).find((table) => table.startsWith('filter')) ?? '';
  const chains = new Map<string, string[]>();
  for (const [, chain = '', rule = ''] of filter.matchAll(/^-A (\S+) (.*)$/gm)) {
    chains.getOrInsert(chain, []).push(rule);
  }
  return hooks.flatMap((hook) => {
    const chain = hook.toUpperCase();
    const drops =
      filter.includes(`:${chain} DROP`) || chains.get(chain)?.some((rule) => /^-j (DROP|REJECT)/.test(rule));
    return drops
      ? { hook, name: `${chain} of iptables-legacy`, iptables: 'iptables-legacy', rules: reachedFrom(chain, chains) }
      : [];
  });
}

function reachedFrom(first: string, chains: ReadonlyMap<string, readonly string[]>): string[] {
  const reached = new Set([first]);
  for (const name of reached) {
    for (const rule of chains.get(name) ?? []) {
      for (const [, next] of rule.matchAll(/(?:jump|goto|-j|-g) ([\w.-]+)/g)) reached.add(next!);
    }
  }
  return [...reached].flatMap((name) => chains.get(name) ?? []);
}
