// The settings for containers, and the start of what they turn on.

import type { HostAddress } from '../../common/client/host-address.ts';
import { defineOptions, type OptionValues } from '../../common/config/option.ts';
import { rowsIn } from '../../common/config/option-rows.ts';
import { parseUnixUrl } from '../../common/config/unix-url.ts';
import { atMost } from '../../common/runtime/at-most.ts';
import { UsageError } from '../../common/runtime/role.ts';
import type { TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import type { GuardedContainer } from '../../network/intentions/callers.ts';
import type { ProblemList } from '../../registry/records/nodes/problem-list.ts';
import type { HostUsage } from '../../registry/usage/host-usage.ts';
import type { SourcedService } from '../definitions/definition-files.ts';
import type { DataFiles } from '../store/data-files.ts';
import { openContainerMemory } from './container-memory.ts';
import { type ContainerService, Containers } from './containers.ts';
import { engineAt } from './engine-socket.ts';

const section = 'Containers';
const { flag, text } = rowsIn(section);

export const dockerOptions = defineOptions({
  docker: text(
    'URL',
    'register the containers of a Docker or Podman engine, for example unix:///var/run/docker.sock; access to this socket is equivalent to root',
  ),
  'docker-internal': flag('register the addresses and ports in the container network instead of the published ports'),
  'docker-explicit': flag('register only containers that have a SERVICE_NAME'),
});

type Values = OptionValues<typeof dockerOptions>;

/** The path of the engine's socket; undefined if there is none. Throws a UsageError. */
export function dockerSocket({ docker }: Values): string | undefined {
  if (docker === '') return undefined;
  const url = parseUnixUrl(docker);
  if (typeof url === 'object' && !url.secure) return url.path;
  throw new UsageError(`--docker: expected a Unix socket such as unix:///var/run/docker.sock, got "${docker}"`);
}

/**
 * How long the agent's first publication waits for the containers. After a restart, those of the
 * previous agent would otherwise disappear for a moment.
 */
const firstListingMs = 3000;

export interface ContainerParts extends TaskEnvironment {
  readonly node: string;
  readonly hostAddress: HostAddress;
  readonly hasAddress: (address: string) => boolean;
  readonly files: DataFiles | undefined;
  readonly usage?: Pick<HostUsage, 'containers'> | undefined;
  readonly agent: {
    setContainers(services: readonly ContainerService[]): void;
    onContainerRemoved(services: readonly SourcedService[]): void;
    readonly guarded?: { setContainers(containers: readonly GuardedContainer[]): void } | undefined;
    readonly problems: ProblemList;
  };
}

/** Resolves when the containers are known, or after `firstListingMs`. */
export async function startContainers(
  socket: string | undefined,
  { dockerExplicit: explicit, dockerInternal: internal }: Values,
  { agent, clock, files, hasAddress, hostAddress, log, node, random, tasks, usage }: ContainerParts,
): Promise<Containers | undefined> {
  if (socket === undefined) {
    agent.guarded?.setContainers([]);
    return undefined;
  }
  const memory = files === undefined ? {} : { memory: await openContainerMemory(files, log) };
  const containers = new Containers({
    ...memory,
    engine: engineAt(socket, clock),
    rules: { node, internal, explicit, hasAddress, hostAddress: () => hostAddress.current },
    clock,
    log,
    random,
    tasks,
    onServices: (services) => agent.setContainers(services),
    onRemoved: (services) => agent.onContainerRemoved(services),
    onGuarded: (all) => agent.guarded?.setContainers(all),
    onAddresses(services) {
      if (usage === undefined) return;
      usage.containers = new Map(
        [...services].map(([address, service]) => [address, { service, evidence: 'container' }]),
      );
    },
    onProblems: (problems) => agent.problems.set('containers', problems),
  });
  hostAddress.onChange(() => containers.hostMoved());
  await atMost(clock, firstListingMs, containers.firstListing);
  return containers;
}
