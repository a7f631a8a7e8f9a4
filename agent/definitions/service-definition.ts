// The definition of one service instance, from any source: a file, the local HTTP API, or `rollcall
// run`. It is complete except for the address of the host, which may change while the service runs
// (checks/check-home.ts). read-service.ts reads and validates it; state/desired-records.ts creates
// the record for the cluster.

import type { TaggedAddresses } from '../../registry/records/instances/consul-details.ts';
import type { HttpPorts, NamedPorts } from '../../registry/records/instances/named-ports.ts';
import type { CheckDefinition } from '../checks/check-definition.ts';

export interface ServiceDefinition extends NamedPorts, HttpPorts {
  readonly service: string;
  /** Unique within the agent. */
  readonly id: string;
  /** Empty for the address of the host. */
  readonly address: string;
  /** As a client of Consul's formats wrote it, if that is another spelling. */
  readonly givenAddress?: string;
  /** 1 to 65535, or 0 if it does not listen. With named ports, the default one. */
  readonly port: number;
  /** Lower case: `tcp`, `udp`, or an application protocol such as `http`. */
  readonly protocol: string;
  /** As `Instance.namesTcp`. */
  readonly namesTcp?: true;
  readonly tags: readonly string[];
  readonly meta: Readonly<Record<string, string>>;
  readonly weight: number;
  /**
   * Stored only because Consul's clients expect it back; discovery does not return instances in
   * status warning.
   */
  readonly warningWeight: number;
  /** Further addresses by name (`wan`), for Consul's clients. */
  readonly taggedAddresses?: TaggedAddresses;
  /** Clients may change the tags through the catalog (state/catalog-tags.ts). */
  readonly enableTagOverride?: true;
  /** They have done so: a mark of the tags that the source has. */
  readonly replacedTags?: string;
  readonly priority: number;
  /** Default: that of the agent. */
  readonly zone?: string;
  readonly region?: string;
  /** It is never held when the agent goes silent. */
  readonly dropExpired?: true;
  readonly checks: readonly CheckDefinition[];
  /** The ids of the checks are unique in the agent and not only in the service, as in Consul. */
  readonly hasAgentWideCheckIds?: true;
}

/**
 * A service in the form of a definition file: only the fields that its author set, without
 * defaults.
 */
export type DefinitionFields = Readonly<Record<string, unknown>>;

/** The values that a definition inherits from its agent. */
export interface DefinitionDefaults {
  readonly node: string;
  /**
   * Accepts names and ids that are not DNS labels, because Consul's clients generate such ids
   * (`host:container:8080`). Files must use labels, because services and instances have these names
   * in DNS.
   */
  readonly lenientNames?: boolean;
  /** Checks may run programs. */
  readonly scriptChecks?: boolean;
}

/**
 * Limits; a definition that exceeds one is refused with a message that names it. The registry has
 * the limits of the record itself (tags, meta).
 */
export const definitionLimits = {
  /** Services per agent. */
  services: 10_000,
  /** All services of an agent together, unless --max-registered-bytes is set. */
  registeredBytes: 20 * 1024 * 1024,
  checksPerService: 32,
  /** Checks of the node itself. They are in the record of each of its instances. */
  checksPerNode: 16,
  /** All texts of a service together. The rest of its record has the output of its checks. */
  serviceOctets: 48 * 1024,
  addressLength: 253,
  urlLength: 16_384,
  textLength: 1024,
  headers: 128,
  headerLength: 16_384,
  bodyLength: 65_536,
  /** The `Definition` of a check in the catalog, which is a part of the record. */
  probeLength: 4096,
  scriptArguments: 64,
} as const;

export const checkDefaults = {
  intervalMs: 10_000,
  /** Never longer than the interval. */
  timeoutMs: 10_000,
  /** Independent of the interval. */
  scriptTimeoutMs: 30_000,
  /** An alias only reads memory. */
  aliasIntervalMs: 1000,
  rise: 1,
  fall: 1,
} as const;

/** The longest duration in Go, about 292 years. Consul's clients write such times for "never". */
const longestMs = 9_223_372_036_855;

export const checkRules = {
  interval: { min: 100, max: longestMs },
  timeout: { min: 10, max: longestMs },
  grace: { min: 0, max: 86_400_000 },
  /** 0 is the same as no value. */
  deregisterAfter: { min: 0, max: longestMs },
  threshold: { min: 1, max: Number.MAX_SAFE_INTEGER },
  ttl: { min: 100, max: longestMs },
} as const;

/** Shorter times count as this one, as in Consul. */
export const deregisterAfterMinMs = 60_000;
