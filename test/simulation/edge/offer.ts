// What the clients of an agent may expect of one id, from what they did and the answers they got.
// Each source defines the id with ports of its own, so a port identifies a definition. The model
// knows sets of possible states: an answer 200 leaves one, a 500 or none adds one.

export type Source = 'file' | 'api' | 'container';

/** Instead of a port: no definition. */
export const none = 0;
const sources: readonly Source[] = ['file', 'api', 'container'];

export class Offer {
  readonly id: string;
  readonly service: string;
  /** Two for each source. */
  readonly ports: readonly number[];
  /** The same in all its definitions. */
  tags: readonly string[] = [];
  file = none;
  container = none;
  /** What the API's registration may be, now or after a restart. */
  api = new Set([none]);
  /** Registrations that stay away only because the registry remembers their removal. */
  overruled: readonly number[] = [];
  /** Since when the last change is a removal that the disk has refused. */
  unsavedRemovalMs: number | undefined;
  /** A registration starts the TTL of a check again. */
  registeredMs = 0;
  /** When any source last changed. */
  changedMs = 0;
  maintenance: 'never' | 'no' | 'maybe' | 'yes' = 'never';
  /** A client waits for an answer. */
  isBusy = false;
  isCrashed = false;
  /** All ports that it has ever had. */
  readonly used = new Set<number>();

  constructor(id: string, service: string, firstPort: number) {
    this.id = id;
    this.service = service;
    this.ports = Array.from({ length: 2 * sources.length }, (_, index) => firstPort + index);
  }

  portsOf(source: Source): readonly number[] {
    const first = 2 * sources.indexOf(source);
    return this.ports.slice(first, first + 2);
  }

  /** The others have a TCP check. */
  hasTtl(port: number): boolean {
    return port === this.portsOf('api')[1];
  }

  /** Files take precedence over the API, and both over containers. */
  possible(mayLackApi: boolean): ReadonlySet<number> {
    if (this.file !== none) return new Set([this.file]);
    return new Set([...this.api, ...(mayLackApi ? [none] : [])].map((port) => port || this.container));
  }

  allow(ports: Iterable<number>): void {
    for (const port of ports) this.api.add(port);
    this.unsavedRemovalMs = undefined;
  }

  acknowledged(port: number): void {
    this.api = new Set([port]);
    this.overruled = [];
    this.unsavedRemovalMs = undefined;
  }

  /** The registry has had time to learn of the removal that the disk refused. */
  removalRemembered(): void {
    const overruled = [...this.overruled, ...this.api];
    this.acknowledged(none);
    this.overruled = overruled;
  }

  /** The maintenance of a service ends with it. */
  mayEndMaintenance(): void {
    if (this.maintenance === 'yes') this.maintenance = 'maybe';
  }

  doubtMaintenance(): void {
    if (this.maintenance !== 'never') this.maintenance = 'maybe';
  }
}
