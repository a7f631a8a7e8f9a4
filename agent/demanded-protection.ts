// Keeps a host closed while a file of Consul asks for protection that the host lacks. For ACLs, it
// enforces them whatever the cluster's mode is. For TLS, its API refuses every request. The host
// keeps running, so its services stay registered, and it opens by itself once the lack is gone.

import type { HostAcls } from '../access/acl/host-acls.ts';
import type { Logger } from '../common/log.ts';
import type { ListenAddress } from '../common/port/serve/client-port.ts';
import { asksForCertificate } from '../common/port/serve/exposure.ts';
import type { Protection } from './definitions/consul-demands.ts';
import type { SourcedDemand } from './definitions/definition-files.ts';

const remedies: Readonly<Record<Exclude<Protection, 'unknown protection'>, string>> = {
  ACLs: 'run "rollcall acl enable"',
  'client certificates': 'serve HTTPS with --client-cert-auth',
  'HTTPS only': 'set --cert-file and --key-file, and leave out --https-addr',
  'TLS to the cluster': 'join a secured cluster with --join',
};

export interface DemandedProtectionOptions {
  readonly acls: HostAcls | undefined;
  /** Where the API listens. */
  readonly places: readonly ListenAddress[];
  readonly hasClusterTls: () => boolean;
  readonly log: Logger;
  readonly onProblems: (problems: readonly string[]) => void;
}

export class DemandedProtection {
  /** The text with which the API refuses all requests; undefined while it may answer. */
  refusal: string | undefined;
  onRefusal: () => void = () => {};
  readonly #options: DemandedProtectionOptions;
  #demands: readonly SourcedDemand[] = [];
  #problems: readonly string[] = [];

  constructor(options: DemandedProtectionOptions) {
    this.#options = options;
    options.acls?.onChange(() => this.#review());
  }

  set(demands: readonly SourcedDemand[]): void {
    this.#demands = demands;
    this.#options.acls?.rules.demand(demands.some(({ protection }) => protection === 'ACLs'));
    this.#review();
  }

  #review(): void {
    const unmet = this.#demands.filter(({ protection }) => !this.#has(protection));
    const ofTls = unmet.find(({ protection }) => protection !== 'ACLs');
    this.refusal = ofTls && `Permission denied: ${problemOf(ofTls)}`;
    const problems = unmet.map(problemOf);
    if (problems.join() === this.#problems.join()) return;
    for (const problem of problems) if (!this.#problems.includes(problem)) this.#options.log.error(problem);
    this.#problems = problems;
    if (ofTls) this.onRefusal();
    this.#options.onProblems(problems);
  }

  #has(protection: Protection): boolean {
    const { acls, hasClusterTls, places } = this.#options;
    const secure = places.filter(({ tls }) => tls !== undefined);
    if (protection === 'ACLs') return acls?.rules.knowledge !== 'known' || acls.rules.table.mode === 'enforce';
    // As in Consul, this says nothing about a port for plain HTTP beside them.
    if (protection === 'client certificates') return secure.length > 0 && secure.every(asksForCertificate);
    if (protection === 'HTTPS only') return places.every(({ path, tls }) => path !== undefined || tls !== undefined);
    return protection === 'TLS to the cluster' && hasClusterTls();
  }
}

function problemOf({ protection, setting, source }: SourcedDemand): string {
  if (protection === 'unknown protection')
    return `${source}: cannot be read, and may ask for ACLs or TLS, so this host closes its API; repair or remove the file`;
  const effect = protection === 'ACLs' ? 'enforces them although the cluster does not' : 'closes its API';
  return `${source}: "${setting}" asks for ${protection}, so this host ${effect}; ${remedies[protection]}, or remove that setting`;
}
