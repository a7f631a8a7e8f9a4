// Adapter: goes the way of a program to a virtual address, for `doctor`. It uses the name and the address
// that exist for this test, so it reaches no service.

import { connect } from 'node:net';
import { lookUpHost } from '../../common/host/look-up-host.ts';
import { runTool } from '../../common/host/run-tool.ts';
import { codeOf, messageOf } from '../../common/runtime/error-text.ts';
import type { Random } from '../../common/runtime/random.ts';
import type { FirewallRules } from '../nft/closed-chains.ts';
import { listRuleset } from '../nft/nft.ts';
import { overlapsOf, type Setup, testGreeting, testLabel } from './machine-setup.ts';
import { readLedger, readLinks, readRoutes, readSetup } from './network-tools.ts';

/** What this machine has, and what happened on the way. */
export interface TestedWay {
  readonly setup: Setup;
  readonly overlaps: readonly string[];
  /** How many addresses are taken; 0 if this user may not know. */
  readonly taken: number;
  readonly name: string;
  /** What the resolver of this machine returns for `name`. */
  readonly found: readonly string[] | Error;
  /** `greeted`, `foreign` for any other answer, or the code of an error. */
  readonly outcome: string;
  /** Undefined if this user may not read them. */
  readonly rules: FirewallRules | undefined;
}

const answerMs = 2_000;

/** Undefined on a machine that is not set up. */
export async function testWay(domain: string, random: Random): Promise<TestedWay | undefined> {
  const setup = await readSetup();
  if (setup === undefined) return undefined;
  const name = `${testLabel}.virtual.${domain}`;
  const [links, routes, found, outcome, nft, iptables] = await Promise.all([
    readLinks(),
    readRoutes(),
    lookUpHost(name).catch((error: unknown) => new Error(messageOf(error))),
    greeting(setup.range.testAddress),
    // These programs may be missing, or need root.
    listRuleset().catch(() => undefined),
    runTool({ argv: ['iptables-legacy-save'] }).catch(() => ''),
  ]);
  const rules = nft === undefined ? undefined : { nft, iptables };
  const taken = (await readLedger(setup, random))?.size ?? 0;
  return { setup, taken, overlaps: overlapsOf(setup.range, links, routes), name, found, outcome, rules };
}

function greeting(host: string): Promise<string> {
  const socket = connect({ host, port: 80, timeout: answerMs });
  return new Promise<string>((resolve) => {
    socket.once('data', (chunk) => resolve(String(chunk) === testGreeting ? 'greeted' : 'foreign'));
    socket.once('end', () => resolve('foreign'));
    socket.once('timeout', () => resolve(socket.connecting ? 'ETIMEDOUT' : 'foreign'));
    socket.on('error', (error) => resolve(codeOf(error)));
  }).finally(() => socket.destroy());
}
