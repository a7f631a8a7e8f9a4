// What a core node hands over when it is to run as a proxy (etcd's `--proxy`): it knows the
// settings and the data directory, and the proxy role serves the clients. bin/ passes one on to the
// other.

import type { ClientOptions } from '../../client/cluster-client.ts';
import type { ListenAddress } from './client-port.ts';

export interface ProxyMode {
  /** Where clients are served. */
  readonly listen: readonly ListenAddress[];
  /** The option that set them, for error messages: `--listen-client-urls`. */
  readonly option: string;
  /** Additional ports for health and metrics only. Default none. */
  readonly listenMetrics?: readonly ListenAddress[];
  /** Refuse calls that change the cluster. */
  readonly isReadonly?: boolean;
  /** Refuse all calls unless the cluster demands a user of each client. */
  readonly needsUsers?: boolean;
  /** How the proxy finds the cluster, unless that is in the settings of the proxy itself. */
  readonly upstream?: Pick<ClientOptions, 'endpoints' | 'discovery' | 'memory'>;
  /** Ends the search for the cluster. */
  readonly release?: () => void;
}

/**
 * The core node does not start, because this process should run as a proxy. `argv` are settings of
 * `rollcall proxy`.
 */
export class ProxyInstead extends Error {
  override readonly name = 'ProxyInstead';
  readonly argv: readonly string[];
  readonly mode: ProxyMode;

  constructor(argv: readonly string[], mode: ProxyMode) {
    super('this node runs as a proxy');
    this.argv = argv;
    this.mode = mode;
  }
}
