// The rules for nodes that miss a host once Consul lists it under its exported name. Tokens could then see its
// instances although they were denied, or lose them. Pure.

import type { AclTable } from '../../access/acl/acl-table.ts';
import { Rights, toRead } from '../../access/acl/rights.ts';
import { quoted } from '../../registry/records/names/dns-label.ts';
import { exportedNodeName } from '../../registry/records/sync/consul-bridge.ts';

export const missedRulesAdvice = 'give the exported name the same rule in Consul, and repeat "rollcall acl import"';

/** One line for each policy and host. */
export function missedRules(table: AclTable, hosts: readonly string[]): readonly string[] {
  // Only a label from the name of a host up to its exported name can tell the two apart.
  const hostsByLabel = new Map(
    hosts.flatMap((host) => {
      const name = exportedNodeName(host);
      return Array.from({ length: name.length - host.length + 1 }, (_, more) => [
        name.slice(0, host.length + more),
        host,
      ]);
    }),
  );
  return table.all('policies').flatMap(({ name, rules }) => {
    const ofNodes = rules.filter(({ kind }) => kind === 'node').map((rule) => ({ ...rule, from: '' }));
    const concerned = new Set(ofNodes.flatMap(({ label }) => hostsByLabel.get(label) ?? []));
    const rights = new Rights(ofNodes);
    return [...concerned].flatMap((host) => {
      const [own, exported] = [host, exportedNodeName(host)].map((it) => rights.decide(toRead('node', it)));
      const isSame = own!.isAllowed === exported!.isAllowed && !own!.rule === !exported!.rule;
      // Such a rule is for the host's own agent.
      if (isSame || (own!.rule?.level === 'write' && exported!.rule === undefined)) return [];
      return `policy ${quoted(name)} treats the node ${quoted(host)} differently from ${quoted(exportedNodeName(host))}`;
    });
  });
}
