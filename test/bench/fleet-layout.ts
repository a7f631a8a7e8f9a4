// Which host of the fleet runs which instances and uses which services. Hosts, instances and
// services are numbered from 0. There are as many services as hosts, so each has 20 instances. All
// hosts use service 0, and about nine hosts use each of the others.

export const instancesPerHost = 20;
export const commonService = 0;
const usedPerHost = 10;

export class FleetLayout {
  readonly hosts: number;
  readonly instances: number;
  readonly services: number;

  constructor(hosts: number) {
    this.hosts = hosts;
    this.instances = hosts * instancesPerHost;
    this.services = Math.max(hosts, usedPerHost);
  }

  instancesOn(host: number): number[] {
    return Array.from({ length: instancesPerHost }, (_, i) => host * instancesPerHost + i);
  }

  hostOf(instance: number): number {
    return Math.floor(instance / instancesPerHost);
  }

  serviceOf(instance: number): number {
    return instance % this.services;
  }

  instancesOf(service: number): number[] {
    const length = Math.ceil((this.instances - service) / this.services);
    return Array.from({ length }, (_, i) => service + i * this.services);
  }

  usedBy(host: number): number[] {
    const others = usedPerHost - 1;
    const other = (i: number): number => 1 + ((host * others + i) % (this.services - 1));
    return [commonService, ...Array.from({ length: others }, (_, i) => other(i))];
  }

  /** By service: how many hosts use it. */
  readers(): number[] {
    const readers = new Array<number>(this.services).fill(0);
    for (let host = 0; host < this.hosts; host++) for (const service of this.usedBy(host)) readers[service]!++;
    return readers;
  }
}

export function serviceName(service: number): string {
  return `service-${service}`;
}

/** An answer in a form that can be compared: the serving instances, each with its revision. */
export function answerText(serving: readonly { readonly slot: string; readonly modRevision: number }[]): string {
  return serving
    .map(({ slot, modRevision }) => `${slot}@${modRevision}`)
    .sort()
    .join(' ');
}
