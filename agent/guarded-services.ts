// Connects the services of an agent with the intentions of its host: it offers their ports, lets their
// records report the guard, and keeps checks from the API away from the guarded ports of others.

import type { HostAddress } from '../common/client/host-address.ts';
import type { HostPort } from '../common/config/host-port.ts';
import type { GuardedContainer } from '../registry/intentions/callers.ts';
import type { HostIntentions } from '../registry/intentions/host-intentions.ts';
import type { Offer } from '../registry/intentions/port-claims.ts';
import { labelOfService } from '../registry/model/dns-label.ts';
import type { LocalService } from './state/local-service.ts';
import { apiSource } from './state/row.ts';
import type { ServiceTable } from './state/service-table.ts';

export class GuardedServices {
  readonly #intentions: HostIntentions;
  readonly #table: ServiceTable;
  readonly #hostAddress: HostAddress;
  #containers: readonly GuardedContainer[] | undefined;

  constructor(intentions: HostIntentions, table: ServiceTable, hostAddress: HostAddress) {
    this.#intentions = intentions;
    this.#table = table;
    this.#hostAddress = hostAddress;
    intentions.onGuarded = () => table.guardsChanged();
    hostAddress.onChange(() => intentions.changed());
  }

  /** All sources have been read. */
  begin(): void {
    const offers = (): Offer[] => this.#offers();
    this.#intentions.attach(() => ({ advertised: this.#hostAddress.current, containers: this.#containers, offers }));
  }

  setContainers(containers: readonly GuardedContainer[]): void {
    this.#containers = containers;
    this.#intentions.changed();
  }

  refusalOfCheck(check: { readonly rowId: string; readonly id: string }, place: HostPort): string | undefined {
    const { id, rowId } = check;
    const service = this.#table.get(rowId);
    const isOfRoot = service === undefined ? this.#table.row(rowId).fileChecks?.has(id) : !isFromApi(service);
    return isOfRoot
      ? undefined
      : this.#intentions.gate.refusalOfCheck({ id, service: service?.definition.service ?? '' }, place);
  }

  #offers(): Offer[] {
    const services = this.#table
      .list()
      .toSorted((a, b) => Number(isFromApi(a)) - Number(isFromApi(b)) || a.since - b.since);
    return services.flatMap((local) => {
      const { address, port, ports = [{ port }], service: name } = local.definition;
      const [service, host] = [labelOfService(name), address || this.#hostAddress.current];
      const isTrusted = address !== '' && !isFromApi(local);
      return port === 0 ? [] : ports.map((each) => ({ service, host: host ?? '', port: each.port, isTrusted }));
    });
  }
}

function isFromApi({ source }: LocalService): boolean {
  return source === apiSource;
}
