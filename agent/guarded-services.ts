// Connects the services of an agent with the intentions of its host: it offers their ports, lets their
// records report the guard, and keeps checks from the API away from the guarded ports of others.

import type { HostAddress } from '../common/client/host-address.ts';
import type { HostPort } from '../common/config/host-port.ts';
import type { Clock } from '../common/runtime/clock.ts';
import { polled, waitUntil } from '../common/runtime/wait.ts';
import type { GuardedContainer } from '../network/intentions/callers.ts';
import type { HostIntentions } from '../network/intentions/host-intentions.ts';
import type { Offer } from '../network/intentions/port-claims.ts';
import type { NameClaim } from '../registry/publish/name-claim.ts';
import { labelOfService } from '../registry/records/names/dns-label.ts';
import { DeclaredCallers } from './declared-callers.ts';
import type { ServiceDefinition } from './definitions/service-definition.ts';
import { Refusal } from './refusal.ts';
import type { LocalService } from './state/local-service.ts';
import { apiSource } from './state/row.ts';
import type { ServiceTable } from './state/service-table.ts';

/** Within the time for which `rollcall run` waits for its agent. */
const aheadMsMax = 1_500;
const aheadPollMs = 20;

export class GuardedServices {
  readonly callers: DeclaredCallers;
  readonly #intentions: HostIntentions;
  readonly #table: ServiceTable;
  readonly #hostAddress: HostAddress;
  readonly #claim: NameClaim | undefined;
  readonly #ahead = new Set<Offer>();
  #containers: readonly GuardedContainer[] | undefined;

  constructor(
    intentions: HostIntentions,
    table: ServiceTable,
    hostAddress: HostAddress,
    clock: Clock,
    claim?: NameClaim,
  ) {
    this.callers = new DeclaredCallers(intentions, clock);
    this.#intentions = intentions;
    this.#table = table;
    this.#hostAddress = hostAddress;
    this.#claim = claim;
    if (claim !== undefined) claim.onChange = () => intentions.changed();
    intentions.reported.onChange = () => table.guardsChanged();
    hostAddress.onChange(() => intentions.changed());
  }

  /** All sources have been read. */
  begin(): void {
    const offers = (): Offer[] => this.#offers();
    this.#intentions.attach(() => ({
      advertised: this.#hostAddress.current,
      containers: this.#containers,
      programs: this.callers.facts,
      offers,
      lacksName: this.#claim?.isLacking === true,
    }));
  }

  setContainers(containers: readonly GuardedContainer[]): void {
    this.#containers = containers;
    this.#intentions.changed();
  }

  /** For a process that is about to start. Its claim to the port then lasts like that of a deregistered service. */
  async guardAhead({ address, port, service }: ServiceDefinition, clock: Clock): Promise<void> {
    const host = address || this.#hostAddress.current;
    const offer = { service: labelOfService(service), host: host ?? '', port, isTrusted: false };
    const isMet = (): boolean => this.#intentions.progressOf(offer) === 'done';
    if (isMet()) return;
    this.#ahead.add(offer);
    this.#intentions.changed();
    await waitUntil(clock, { isMet, changes: polled(clock, aheadPollMs), timeoutMs: aheadMsMax });
    this.#ahead.delete(offer);
    this.#intentions.changed();
    if (this.#intentions.progressOf(offer) === 'underWay') throw new Refusal(503, `port ${port} is not guarded yet`);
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
    const registered = services.flatMap((local) => {
      const { address, port, ports = [{ port }], service: name } = local.definition;
      const [service, host] = [labelOfService(name), address || this.#hostAddress.current];
      const isTrusted = address !== '' && !isFromApi(local);
      return port === 0 ? [] : ports.map((each) => ({ service, host: host ?? '', port: each.port, isTrusted }));
    });
    return [...registered, ...this.#ahead];
  }
}

function isFromApi({ source }: LocalService): boolean {
  return source === apiSource;
}
