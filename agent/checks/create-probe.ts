// Chooses the probe for the target of a check.

import type { LookupFunction } from 'node:net';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Random } from '../../common/runtime/random.ts';
import { aliasProbe, type ReadHealth } from './alias-probe.ts';
import type { CheckTarget } from './check-definition.ts';
import { grpcProbe } from './grpc-probe.ts';
import { h2PingProbe } from './h2-ping-probe.ts';
import { httpProbe } from './http-probe.ts';
import { osServiceProbe } from './os-service-probe.ts';
import { type Probe, probeResult } from './probe.ts';
import type { Restricted } from './probe-socket.ts';
import { quietProbe } from './quiet-probe.ts';
import { scriptProbe } from './script-probe.ts';
import { tcpProbe } from './tcp-probe.ts';
import { udpProbe } from './udp-probe.ts';

/** A process reports to a TTL check; all others probe. */
export type ProbeTarget = Exclude<CheckTarget, { kind: 'ttl' }>;

export interface ProbeDependencies extends Restricted {
  readonly clock: Clock;
  readonly random: Random;
  /** For alias checks. */
  readonly readHealth?: ReadHealth;
  /** Checks may run programs; default: true. */
  readonly runsScripts?: boolean;
}

export type ProbeFor = (target: ProbeTarget, dependencies: ProbeDependencies) => Probe;

/** Undefined if this agent may run the check. */
export function whyNotRun(target: CheckTarget, { runsScripts = true }: ProbeDependencies): string | undefined {
  if (target.kind === 'unknown') return target.reason ?? 'this version of the agent does not know this type of check';
  return target.kind === 'script' && !runsScripts ? 'scripts run only with --enable-local-script-checks' : undefined;
}

/** The probes of one process, which share `lookup` for the host names of checks. */
export function realProbes(lookup: LookupFunction): ProbeFor {
  return (target, dependencies) => createProbe(target, dependencies, lookup);
}

function createProbe(defined: ProbeTarget, dependencies: ProbeDependencies, lookup: LookupFunction): Probe {
  const { clock, random, readHealth, refusalAt } = dependencies;
  const obstacle = whyNotRun(defined, dependencies);
  const refused: Probe = async () => probeResult('critical', obstacle ?? '');
  const target = { ...defined, refusalAt };
  switch (target.kind) {
    case 'http':
      return httpProbe(target, lookup);
    case 'tcp':
      return target.isQuiet ? quietProbe(target, clock, lookup) : tcpProbe(target, lookup);
    case 'udp':
      return udpProbe(target, clock, lookup);
    case 'grpc':
      return grpcProbe(target, clock, lookup);
    case 'h2ping':
      return h2PingProbe(target, lookup);
    case 'script':
      return obstacle === undefined ? scriptProbe(target.command, { clock, random, env: process.env }) : refused;
    case 'os_service':
      return osServiceProbe(target.name, { clock, random, env: process.env });
    case 'alias':
      return aliasProbe(target, readHealth);
    case 'unknown':
      return refused;
  }
}

/** Whether the probe starts a program, which costs more than a socket. */
export function startsProgram({ kind }: CheckTarget): boolean {
  return kind === 'script' || kind === 'os_service';
}
