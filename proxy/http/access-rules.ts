// Where requests on the HTTP port may go: services below the domains, and hosts that an operator
// has listed. Everything else is refused, so that the port is no open proxy.

import { isIP } from 'node:net';
import { labelsBefore, parseServiceName, type ServiceName } from '../../registry/records/names/service-name.ts';
import type { Target } from '../attempts/work.ts';
import type { Refusal } from './refusal.ts';
import type { Authority } from './request-target.ts';

export interface AccessRulesOptions {
  readonly domains: readonly string[];
  /** Names, or `*.example.com` for all names below it, or `*`. */
  readonly allowedHosts: readonly string[];
}

/** Clients repeat a few names. The cache starts again when it is full. */
const cachedMax = 1_000;

const domainName = /^[A-Za-z0-9_-]+(\.[A-Za-z0-9_-]+)*\.?$/;

/** Why the settings are invalid, or undefined if they are not. */
export function rulesProblem({ domains, allowedHosts }: AccessRulesOptions): string | undefined {
  if (domains.length === 0) return '--domain is empty';
  const wrongDomain = domains.find((domain) => !domainName.test(domain));
  if (wrongDomain !== undefined) return `--domain ${JSON.stringify(wrongDomain)} is not a domain name`;
  const isHost = (host: string): boolean =>
    host === '*' || isIP(host) !== 0 || domainName.test(host.replace(/^\*\./, ''));
  const wrong = allowedHosts.find((host) => !isHost(host));
  if (wrong === undefined) return undefined;
  return `--http-allow-host ${JSON.stringify(wrong)} is not a host name or IP address; it has no port and no path`;
}

export class AccessRules {
  readonly #domains: readonly string[];
  readonly #names = new Map<string, ServiceName | false>();
  readonly #allowed: ReadonlySet<string>;

  constructor({ domains, allowedHosts }: AccessRulesOptions) {
    this.#domains = domains;
    this.#allowed = new Set(allowedHosts.map((host) => host.toLowerCase()));
  }

  target({ host, port }: Authority, defaultPort: number): Target | Refusal {
    const name = this.#names.get(host) ?? this.#read(host);
    if (name) return name;
    if (this.#allows(host.toLowerCase().replace(/\.$/, ''))) return { host, port: port ?? defaultPort };
    const names = this.#domains.map((domain) => `SERVICE.service.${domain}`).join(', ');
    return {
      status: 403,
      error: 'http_request_denied',
      message: `${host} is not the name of a service (${names}); --http-allow-host (of rollcall host: --proxy-http-allow-host) allows other hosts`,
    };
  }

  /** A short name may be that of another host. */
  #read(host: string): ServiceName | false {
    if (this.#names.size >= cachedMax) this.#names.clear();
    const name = labelsBefore(host, this.#domains) && parseServiceName(host, this.#domains);
    return this.#names.getOrInsertComputed(host, () => typeof name === 'object' && name);
  }

  #allows(host: string): boolean {
    if (this.#allowed.size === 0) return false;
    if (this.#allowed.has(host) || this.#allowed.has('*')) return true;
    for (let dot = host.indexOf('.'); dot >= 0; dot = host.indexOf('.', dot + 1)) {
      if (this.#allowed.has(`*${host.slice(dot)}`)) return true;
    }
    return false;
  }
}
