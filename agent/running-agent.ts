// The agent after its start: the order in which its parts stop, and how long each may take.

import type { ClusterClient } from '../common/client/cluster-client.ts';
import type { RegistryCopy } from '../common/registry/registry-copy.ts';
import { atMost } from '../common/runtime/at-most.ts';
import { messageOf } from '../common/runtime/error-text.ts';
import type { RoleEnvironment, RunningRole, StopSignal } from '../common/runtime/role.ts';
import { urlOf } from '../common/serve/client-port.ts';
import type { Declaration } from '../common/serve/routes.ts';
import type { Agent } from './agent.ts';
import type { DefinitionDirectory } from './definitions/definition-directory.ts';
import type { Containers } from './docker/containers.ts';
import type { ConsulKv } from './kv/consul-kv.ts';
import type { HttpListener } from './listen.ts';
import type { CheckStates } from './persistence/check-states.ts';
import type { RegistrationStore } from './persistence/registration-store.ts';
import type { AgentMemory } from './registration/agent-memory.ts';
import type { Registrar } from './registration/registrar.ts';

/** How long a stopping agent waits for the cluster to remove its registrations. */
const revokeTimeoutMs = 3000;
/**
 * How long a stopping agent waits for the cluster to renew the leases that the next agent takes
 * over.
 */
const handOverTimeoutMs = 2000;
/** How long a stopping agent waits for the disk. */
const saveTimeoutMs = 1000;

export interface AgentParts {
  readonly agent: Agent;
  readonly registrar: Registrar;
  readonly directory: DefinitionDirectory | undefined;
  readonly containers: Containers | undefined;
  readonly listener: HttpListener;
  readonly routes: readonly Declaration[];
  readonly client: ClusterClient;
  readonly environment: RoleEnvironment;
  readonly states: CheckStates;
  readonly store: RegistrationStore;
  readonly memory: AgentMemory;
  readonly copy: RegistryCopy | undefined;
  readonly kv: ConsulKv;
  /** Another agent may continue after SIGTERM. */
  readonly resumable: boolean;
}

/** `release` frees what does not take part in the order of stopping. */
export function runningAgent(parts: AgentParts, release: () => Promise<void>): RunningRole {
  const { agent, client, containers, copy, directory, environment, kv, listener } = parts;
  const { memory, registrar, resumable, states, store } = parts;
  const { clock, log } = environment;
  let stopping: Promise<void> | undefined;
  const stop = async (signal: StopSignal | undefined): Promise<void> => {
    directory?.close();
    containers?.close();
    // Comes first, because a report that was accepted must not be lost.
    agent.polls.close({ hasSuccessor: signal === 'SIGTERM' && listener.isKept });
    await listener.close();
    agent.stopChecks();
    await atMost(
      clock,
      saveTimeoutMs,
      Promise.all([states.close(), store.close(), copy?.close()]).then(() => {}),
    );
    // What the disk has refused until the end.
    await memory.changed();
    memory.close();
    // The next agent has a whole TTL to start before the sessions of this one end.
    await atMost(clock, handOverTimeoutMs, kv.keeper.renew());
    kv.close();
    // A service manager sends SIGTERM for both a restart and a stop. Assuming a restart does no
    // harm: if there is none, the lease expires.
    if (signal === 'SIGTERM' && resumable) {
      log.info('leaving the registrations to the next agent; without one, they expire with their lease');
      await registrar.handOver(handOverTimeoutMs);
    } else {
      await registrar.stop(revokeTimeoutMs).catch((error: unknown) =>
        log.warn('could not deregister; the registrations expire with their lease', {
          error: messageOf(error),
        }),
      );
    }
    await release();
    await client.close();
  };
  return {
    addresses: [`http ${urlOf(listener.address)}`],
    routes: { '--http-addr': parts.routes },
    // No error is a reason to end the agent; it keeps trying.
    failed: new Promise<Error>(() => {}),
    stop: (signal) => {
      stopping ??= stop(signal);
      return stopping;
    },
    reload: () => agent.reload(),
  };
}
