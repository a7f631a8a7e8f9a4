// The check that a service gets if its author has named none: whether its TCP port accepts
// connections. Definition files, containers, `rollcall run` and recovered services share it. Nobody has asked for
// these probes, so the server must not see them (checks/quiet-probe.ts).

import { formatDuration } from '../../common/runtime/units.ts';
import type { CheckDefinition } from '../checks/check-definition.ts';
import type { Listening } from './read-ports.ts';
import type { DefinitionFields } from './service-definition.ts';

export const portCheckIntervalMs = 5000;

/** Nothing listens for TCP on a port with one of these protocols. */
const withoutTcp: ReadonlySet<string> = new Set(['udp', 'sctp', 'quic', 'h3', 'http3']);

export function usesTcp(protocol = 'tcp'): boolean {
  return !withoutTcp.has(protocol.toLowerCase());
}

/** In the format of a definition file: a check of the default port, or else of the first named TCP port. */
export function impliedChecks({ port = 0, ports = [], protocol }: Listening): readonly DefinitionFields[] {
  const checked = [{ port, protocol }, ...ports].find((each) => each.port !== 0 && usesTcp(each.protocol ?? protocol));
  return checked === undefined ? [] : [{ tcp: `:${checked.port}`, interval: formatDuration(portCheckIntervalMs) }];
}

export function asPortCheck(check: CheckDefinition): CheckDefinition {
  return check.target.kind === 'tcp' ? { ...check, target: { ...check.target, isQuiet: true } } : check;
}

export function isPortCheck({ target }: CheckDefinition): boolean {
  return target.kind === 'tcp' && target.isQuiet === true;
}
