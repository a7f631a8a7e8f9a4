// What the agent, the DNS responder and the proxy give to the process of a host, and get from it (host/start-parts.ts).

import type { HostAcls } from '../access/acl/host-acls.ts';
import type { JoinedAccess } from '../access/join/joined-host.ts';
import type { ClientOptions, ClusterClient } from '../common/client/cluster-client.ts';
import type { MemberNews } from '../common/client/endpoints/member-news.ts';
import type { MetricsRegistry } from '../common/metrics/metrics.ts';
import type { RunningRole } from '../common/runtime/role.ts';
import type { HostRegistry } from '../registry/host-registry.ts';
import type { Reporter } from '../registry/records/reports/usage-keys.ts';
import type { HostIntentions } from './intentions/host-intentions.ts';
import type { VirtualAddresses } from './virtual/virtual-addresses.ts';

/** What the roles of one process share. */
export interface SharedParts {
  /** For calls that a proxy forwards. */
  readonly upstream: ClusterClient;
  /** `upstream` has connections of its own, which are silent while nobody uses them. */
  readonly isUpstreamSeparate?: boolean;
  /** For our own keys: it refuses those of a newer format. */
  readonly client: ClusterClient;
  readonly registry: HostRegistry;
  /** Absent for a proxy that only forwards calls. */
  readonly acls?: HostAcls | undefined;
  readonly metrics: MetricsRegistry;
  /** What the keeper says the member list is. */
  readonly news?: MemberNews;
  /** Whether another role of this process does not listen yet. */
  readonly isStarting: () => boolean;
  readonly joined?: JoinedAccess | undefined;
  readonly virtual?: VirtualAddresses | undefined;
  readonly intentions?: HostIntentions | undefined;
}

/** A role that has checked its settings, and has not used the cluster yet. */
export interface PreparedRole {
  /** The first role names the process. */
  readonly reporter: Reporter;
  readonly clientOptions?: Partial<ClientOptions>;
  /** False for a role that only forwards calls. */
  readonly usesRegistry?: boolean;
  readonly enforcesAcls?: boolean;
  readonly forwardsToConsul?: boolean;
  /** It uses `upstream`. A keepalive on the same connection would wait for what it has queued. */
  readonly forwardsCalls?: boolean;
  /** Called before any role of the process starts. */
  beforeStart?(parts: SharedParts): void;
  start(parts: SharedParts): Promise<RunningRole>;
}
