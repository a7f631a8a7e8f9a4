// Loses packets between two isolated machines, with their firewalls. Packets vanish on arrival in
// both directions, and also before they leave the near machine, which its TCP notices and counts
// differently.

import type { IsolatedMachine } from '../../harness/isolated-machine.ts';

export interface Link {
  readonly near: IsolatedMachine;
  readonly far: IsolatedMachine;
  /** The addresses of both machines, as a prefix. */
  readonly network: string;
}

/** Replaces the rules. The shares are in percent. */
export async function losePackets({ far, near, network }: Link, percent: { arriving: number; leaving: number }) {
  const arriving = rules('input', network, percent.arriving);
  await Promise.all([
    near.shell(`nft '${arriving}\n${rules('output', network, percent.leaving)}'`),
    far.shell(`nft '${arriving}'`),
  ]);
}

/**
 * The last packet of a handshake always passes. Otherwise a probe could overtake the connection of
 * the conversation, and the server would take one for the other.
 */
function rules(hook: 'input' | 'output', network: string, percent: number): string {
  const ports = 'tcp sport . tcp dport';
  const rule = `add rule ip loss ${hook} ip saddr ${network} ip daddr ${network}`;
  return `add table ip loss
    add set ip loss opening { type inet_service . inet_service; flags dynamic; size 65535; }
    add chain ip loss ${hook} { type filter hook ${hook} priority 0; }
    flush chain ip loss ${hook}
    ${rule} tcp flags == syn add @opening { ${ports} }
    ${rule} tcp flags & syn == 0 ${ports} @opening delete @opening { ${ports} } accept
    ${percent === 0 ? '' : `${rule} meta l4proto tcp numgen random mod 100 <= ${percent - 1} drop`}`;
}
