// `virtual list`, and what `explain` says about virtual addresses. They read the ledger of this machine,
// so for root and the user of the host, they work while the host or the cluster is away.

import { printableLine } from '../../common/printable-text.ts';
import { type ListedAddress, listAddresses } from '../../network/virtual/listed-addresses.ts';
import type { Setup } from '../../network/virtual/machine-setup.ts';
import { readSetup } from '../../network/virtual/network-tools.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import { ExitError, exitCodes, orExit } from '../exit-error.ts';
import { columns } from '../format/columns.ts';
import { usageError } from '../service-arguments.ts';
import type { Session } from '../session.ts';
import { defineVerb, noOptions, type Verb } from '../verb.ts';

const closed = 'only root and the user of the host may read the table';

export const virtualList: Verb = {
  ...defineVerb({
    name: 'virtual list',
    usage: '',
    summary: 'lists the virtual addresses of this machine, with their names',
    options: noOptions,
    async run({ args, session }) {
      if (args.length > 0) throw usageError('virtual list takes no arguments');
      const setup = await readSetup();
      if (setup === undefined) {
        throw new ExitError(
          exitCodes.error,
          'this machine has no virtual addresses; see "rollcall virtual setup --help"',
        );
      }
      const addresses = await orExit(readAddresses(session, setup), exitCodes.error, closed);
      if (addresses === undefined) throw new ExitError(exitCodes.error, closed);
      const rows = addresses.map(({ address, isWithheld, lastUsed, name }) => [
        address,
        name,
        lastUsed,
        isWithheld ? 'fails until its name is looked up again' : '',
      ]);
      const json = `${JSON.stringify({ range: String(setup.range), addresses })}\n`;
      session.out.write(
        session.printer.format === 'json' ? json : columns(['ADDRESS', 'NAME', 'LAST USED', 'NOTE'], rows),
      );
      return 0;
    },
  }),
  isOffline: true,
};

/** The addresses of a service's names. Undefined on a machine without any, and for a user who may not know. */
export async function addressesOf(session: Session, service: string): Promise<ListedAddress[] | undefined> {
  const setup = await readSetup().catch(() => undefined); // doctor reports why
  const all = setup && (await readAddresses(session, setup).catch(() => undefined));
  return all?.filter((each) => !each.isQuery && !each.isWithheld && each.service === labelOfService(service));
}

export function addressesText(service: string, addresses: readonly ListedAddress[]): string {
  const none = `none yet; the first lookup of ${labelOfService(service)}.virtual.DOMAIN makes one`;
  const lines = addresses.length === 0 ? [none] : addresses.map(({ address, name }) => `${address} for ${name}`);
  return lines.map((line) => `virtual address on this machine: ${printableLine(line)}\n`).join('');
}

/** A user who may not read the ledger asks the agent. Rejects if that fails too. */
async function readAddresses({ call, openAgent, random }: Session, setup: Setup): Promise<ListedAddress[] | undefined> {
  return (await listAddresses(setup, random)) ?? (await openAgent?.())?.virtualAddresses(call());
}
