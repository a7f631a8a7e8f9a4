// How the instance of `rollcall run` gets into the cluster: under a lease of its own
// (lease-publication.ts), or through the agent of its host (agent-publication.ts). wrapped-service.ts
// decides what is published, and when.

import type { Standing } from '../publish/standing.ts';
import type { Ending } from '../sources/run-messages.ts';
import type { ServiceTable } from '../state/service-table.ts';

/** While another process is registered as this instance: the time between two attempts to take over. */
export const deferredPauseMs = 500;

export interface PublicationParts {
  /** It has at most one service. */
  readonly table: Pick<ServiceTable, 'list' | 'records'>;
  /**
   * Whether the process has shown that it serves, and so may replace the registration of another. A
   * passing check does not show that, because the other process may be answering it. Reads /proc.
   */
  readonly mayReplace: () => boolean;
  /** `standing` may have changed. */
  readonly onChange: () => void;
}

export interface Publication {
  readonly standing: Standing;
  /** False if the cluster cannot have the instance, so that a drain would be for nobody. */
  readonly mayBeKnown: boolean;
  /** Publishes the present state of the table, and keeps trying. */
  update(): void;
  /** Takes the instance out of the answers. Resolves when the cluster has that, perhaps never. */
  drain(): Promise<void>;
  /** Deregisters. Never rejects. */
  close(patienceMs: number, ending: Ending): Promise<void>;
}
