// Compares the services that the two agents of one host have, and those with their copies. Pure.

export interface HostService {
  readonly id: string;
  readonly service: string;
  readonly address: string;
  readonly port: number;
  readonly isPassing: boolean;
  /** It is out of the answers on purpose, and stays so when either agent stops. */
  readonly isDrained?: boolean;
}

/** What one registry has of the host. */
export interface HostSide {
  /** From the host's agent. */
  readonly own: readonly HostService[];
  /** From the other registry, through the bridge. */
  readonly copies: readonly HostService[];
}

export interface HostSides {
  readonly rollcall: HostSide;
  readonly consul: HostSide;
}

const directions = [
  { from: 'rollcall', to: 'consul', here: 'Rollcall', there: 'Consul' },
  { from: 'consul', to: 'rollcall', here: 'Consul', there: 'Rollcall' },
] as const;

/** What clients would lose when one of the agents stops. */
export function disagreements(sides: HostSides): readonly string[] {
  return directions.flatMap(({ from, here, there, to }) => {
    const twins = byIdentity(sides[to].own);
    return sides[from].own.flatMap((each) => {
      const twin = twins.get(identityOf(each));
      const stop = `when ${here}'s agent stops`;
      if (twin === undefined) return `${nameOf(each)} is only in ${here}, and would vanish ${stop}`;
      if (each.isPassing && !twin.isPassing && !twin.isDrained)
        return `${nameOf(each)} is not passing in ${there}, and would fail ${stop}`;
      return from === 'consul' ? placeDifference(each, twin) : [];
    });
  });
}

function placeDifference(inConsul: HostService, ours: HostService): string | [] {
  const name = nameOf(inConsul);
  if (inConsul.port !== ours.port) return `${name} has port ${inConsul.port} in Consul, but ${ours.port} in Rollcall`;
  if (inConsul.address.toLowerCase() === ours.address.toLowerCase()) return [];
  return `${name} has the address ${inConsul.address} in Consul, but ${ours.address} in Rollcall; see --advertise of the host`;
}

export function missingCopies(sides: HostSides): readonly string[] {
  return directions.flatMap(({ from, there, to }) => {
    const copies = byIdentity(sides[to].copies);
    return sides[from].own.flatMap((each) => {
      const copy = copies.get(identityOf(each));
      if (copy === undefined) return `${nameOf(each)} has no copy in ${there}`;
      return each.isPassing && !copy.isPassing && !copy.isDrained
        ? `the copy of ${nameOf(each)} in ${there} is not passing`
        : [];
    });
  });
}

const nameOf = ({ id, service }: HostService): string => `${service}/${id}`;
const identityOf = ({ id, service }: HostService): string => JSON.stringify([service.toLowerCase(), id]);

function byIdentity(services: readonly HostService[]): ReadonlyMap<string, HostService> {
  return new Map(services.map((each) => [identityOf(each), each]));
}
