// Which host of the fleet runs which instances and uses which services, and what they are called.
// There are as many services as hosts, so each has 20 instances. All hosts use service 0, and about
// nine hosts use each of the others. All names of a kind have the same length, so that a light
// client can write its own over those in a recorded request.

export const instancesPerHost = 20;
export const commonService = 0;
const usedPerHost = 10;
/** With fewer, a host would have two instances of one service. */
export const hostsMin = instancesPerHost;

/** The numbers of everything that a host's requests name. */
export interface Identity {
  readonly host: number;
  /** The service of each of its instances, by slot. */
  readonly own: readonly number[];
  /** The services that it asks DNS for. The first is the one that all hosts use. */
  readonly used: readonly number[];
  /** The hosts with the instances of the service that it asks the agent's API for. */
  readonly peers: readonly number[];
}

/** The service that a host asks the agent's API for. */
export function askedService({ used }: Identity): number {
  return used[1]!;
}

export class FleetLayout {
  readonly hosts: number;
  readonly instances: number;

  constructor(hosts: number) {
    this.hosts = hosts;
    this.instances = hosts * instancesPerHost;
  }

  hostOf(instance: number): number {
    return Math.floor(instance / instancesPerHost);
  }

  slotOf(instance: number): number {
    return instance % instancesPerHost;
  }

  serviceOf(instance: number): number {
    return instance % this.hosts;
  }

  instancesOf(service: number): number[] {
    return numbers(instancesPerHost, (i) => service + i * this.hosts);
  }

  identity(host: number): Identity {
    const others = usedPerHost - 1;
    const used = [commonService, ...numbers(others, (i) => 1 + ((host * others + i) % (this.hosts - 1)))];
    return {
      host,
      own: numbers(instancesPerHost, (slot) => this.serviceOf(host * instancesPerHost + slot)),
      used,
      peers: this.instancesOf(used[1]!).map((instance) => this.hostOf(instance)),
    };
  }
}

/** A host outside any fleet, whose numbers all differ, so that each shows the part that it plays. */
export function separateIdentity(host: number): Identity {
  return {
    host,
    own: numbers(instancesPerHost, (i) => host + 10 + i),
    used: numbers(usedPerHost, (i) => host + 40 + i),
    peers: numbers(instancesPerHost, (i) => host + 60 + i),
  };
}

export function serviceName(service: number): string {
  return `service-${String(service).padStart(5, '0')}`;
}

export function nodeName(host: number): string {
  return `host-${String(host).padStart(5, '0')}`;
}

/** The id of an instance on its host. */
export function slotName(slot: number): string {
  return `slot-${String(slot).padStart(2, '0')}`;
}

/** A loopback address of the host's own, which it registers and connects from. */
export function hostAddress(host: number): string {
  return `127.${100 + Math.floor(host / 10_000)}.${100 + (Math.floor(host / 100) % 100)}.${100 + (host % 100)}`;
}

function numbers(length: number, at: (index: number) => number): number[] {
  return Array.from({ length }, (_, index) => at(index));
}
