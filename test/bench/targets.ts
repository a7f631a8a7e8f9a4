// The clusters under comparison: one or three members of either product, started in the same way on
// their own loopback ports with new data directories. They are stopped by process id, and their
// directories are removed.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { StatusRequest } from '../../common/wire/api/generated/messages.ts';
import { methods } from '../../common/wire/api/generated/service.ts';
import type { CertificateFiles } from '../harness/certificates.ts';
import { freePorts } from '../harness/free-ports.ts';
import { grpcCalls } from '../harness/grpc-calls.ts';
import { Cleanup } from './cleanup.ts';
import { Member } from './member.ts';
import type { Product } from './products.ts';

const leaderWithinMs = 30_000;

export interface TargetOptions {
  /** With a certificate, members also listen on `secureEndpoint`. */
  readonly certificate?: CertificateFiles | undefined;
  /** The client URL in the member list, instead of `endpoint`. */
  readonly advertised?: string;
}

export class Target {
  readonly members: readonly Member[];
  /** For each member, the time from the start of its process to its first healthy response. */
  startMs: readonly number[] = [];

  private constructor(members: readonly Member[]) {
    this.members = members;
  }

  static async start(product: Product, size: 1 | 3, cleanup: Cleanup, options: TargetOptions = {}): Promise<Target> {
    const directory = mkdtempSync(join(tmpdir(), `rollcall-bench-${product.name}-`));
    cleanup.teardown(() => rmSync(directory, { recursive: true, force: true }));
    const target = new Target(await membersOf(product, size, directory, options));
    for (const member of target.members) cleanup.teardown(() => member.close());
    target.startMs = await Promise.all(target.members.map((member) => member.start()));
    return target;
  }

  /** The only member of a cluster of one. */
  get first(): Member {
    return this.members[0]!;
  }

  /** Waits until there is a leader. */
  async leader(): Promise<Member> {
    const deadline = performance.now() + leaderWithinMs;
    for (;;) {
      for (const member of this.members) if (member.running && (await leads(member))) return member;
      if (performance.now() > deadline) throw new Error(`no leader within ${leaderWithinMs} ms`);
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  }

  others(member: Member): Member[] {
    return this.members.filter((other) => other !== member);
  }

  residentBytes(): number {
    return sum(this.members.map((member) => member.residentBytes()));
  }

  cpuSeconds(): number {
    return sum(this.members.map((member) => member.cpuSeconds()));
  }
}

async function membersOf(
  product: Product,
  size: number,
  directory: string,
  { certificate, advertised }: TargetOptions,
): Promise<Member[]> {
  const ports = await freePorts(3 * size);
  const places = Array.from({ length: size }, (_, i) => ({
    name: `bench${i}`,
    endpoint: `http://127.0.0.1:${ports[3 * i]}`,
    peerUrl: `http://127.0.0.1:${ports[3 * i + 1]}`,
    secureEndpoint: `https://127.0.0.1:${ports[3 * i + 2]}`,
  }));
  const initialCluster = places.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',');
  return places.map(({ name, endpoint, peerUrl, secureEndpoint }) => {
    const args = [
      `--name=${name}`,
      `--data-dir=${join(directory, name)}`,
      `--listen-client-urls=${certificate === undefined ? endpoint : `${endpoint},${secureEndpoint}`}`,
      `--advertise-client-urls=${advertised ?? endpoint}`,
      `--listen-peer-urls=${peerUrl}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
      `--initial-cluster=${initialCluster}`,
      ...(certificate === undefined ? [] : [`--cert-file=${certificate.cert}`, `--key-file=${certificate.key}`]),
    ];
    return new Member({ name, product, args, endpoint, secureEndpoint });
  });
}

async function leads(member: Member): Promise<boolean> {
  const scope = new Cleanup();
  try {
    const deadline = Date.now() + 1_000;
    const calls = grpcCalls(scope, member.address);
    const status = await calls.unary(methods.status, StatusRequest.create(), { deadline });
    return status.leader === status.header!.memberId;
  } catch {
    return false;
  } finally {
    await scope.run();
  }
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}
