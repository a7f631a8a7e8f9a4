// Finds the instances whose program listens only on other addresses than the registered one, for `doctor`.
// A check on loopback passes for such an instance, although no client reaches it.

import type { HostAddress } from '../../common/client/host-address.ts';
import { formatHostPort } from '../../common/config/host-port.ts';
import { canonicalAddress } from '../../common/host/network.ts';
import { Task, type TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import type { Listener } from '../../network/intentions/listeners.ts';
import { listensElsewhere } from '../../registry/records/nodes/problem-list.ts';
import type { LocalService } from '../state/local-service.ts';

const lookMs = 15_000;
const problemsMax = 5;

export interface RegisteredPort {
  readonly id: string;
  readonly address: string;
  readonly port: number;
  readonly isUdp: boolean;
}

export interface ListenerWatchOptions extends TaskEnvironment {
  readonly services: () => readonly LocalService[];
  readonly hostAddress: Pick<HostAddress, 'current'>;
  readonly addresses: () => readonly string[];
  readonly listeners: (ports: ReadonlySet<number>) => Promise<readonly Listener[]>;
  readonly onResult: (problems: readonly string[]) => void;
}

export function watchListeners(options: ListenerWatchOptions): Task {
  const run = async (): Promise<number> => {
    const all = options.services().flatMap(({ definition }) =>
      (definition.ports ?? [definition]).map(({ port, protocol }) => ({
        id: definition.id,
        address: canonicalAddress(definition.address || (options.hostAddress.current ?? '')) ?? '',
        port,
        isUdp: protocol === 'udp',
      })),
    );
    // NAT may lead an address that the machine lacks to any of its sockets.
    const own = all.length === 0 ? [] : options.addresses();
    const ports = all.filter(({ address }) => own.includes(address));
    const listeners = ports.length === 0 ? [] : await options.listeners(new Set(ports.map(({ port }) => port)));
    options.onResult(listenerProblems(ports, listeners));
    return lookMs;
  };
  const task = new Task(options, { name: 'compare the sockets with the services', run });
  task.want();
  return task;
}

/** A port without any socket is left to the checks, because NAT may lead it to a container. */
export function listenerProblems(ports: readonly RegisteredPort[], listeners: readonly Listener[]): string[] {
  const problems = ports.flatMap(({ address, id, isUdp, port }) => {
    const bound = listeners.flatMap((it) => (it.port === port && it.isUdp === isUdp ? it.address : []));
    const reaching = [address, '::', ...(address.includes(':') ? [] : ['0.0.0.0'])];
    if (bound.length === 0 || bound.some((it) => reaching.includes(canonicalAddress(it) ?? it))) return [];
    const place = (host: string): string => formatHostPort({ host, port });
    return `${id}${listensElsewhere}${bound.slice(0, 2).map(place).join(' and ')}, but clients connect to ${place(address)}`;
  });
  return problems.slice(0, problemsMax);
}
