// The names that an agent may give its node: DNS labels joined by dots. Such a name has neither `~`
// nor `/`, which end it in keys, so the keys of `db1` and `db1.east` share no prefix of a role.

import { hostname } from 'node:os';
import { dnsLabel, labelProblem, quoted } from './dns-label.ts';

/** So that `NAME.node.rollcall.internal` is a DNS name, and keys have room for the rest of a slot. */
const nodeCharsMax = 230;

/** Why a node may not be registered as `name`, or undefined if it may be. `what` begins the text. */
export function nodeNameProblem(what: string, name: string): string | undefined {
  if (!name.includes('.')) return labelProblem(what, name);
  if (name.length > nodeCharsMax) return `${what} ${quoted(name)} is longer than ${nodeCharsMax} characters`;
  const problem = name
    .split('.')
    .map((part) => labelProblem('a part', part))
    .find((text) => text !== undefined);
  return problem && `${what} ${quoted(name)} must be DNS labels joined by dots: ${problem}`;
}

const syncSuffix = '.sync';

export const syncNode = (name: string): string => `${name}${syncSuffix}`;
export const isSyncNode = (node: string): boolean => node.toLowerCase().endsWith(syncSuffix);

/** The default for --node: the name of this machine as a node. The first label of the host name, as a DNS label. */
export function ownNodeName(): string {
  return dnsLabel(hostname().split('.')[0] ?? '');
}
