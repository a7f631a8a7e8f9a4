// `resolver setup`: its flags, and the responder that they mean. connect.ts does the work.

import { messageOf } from '../../common/runtime/error-text.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import { usageError } from '../service-arguments.ts';
import { defineVerb, flag, type Verb } from '../verb.ts';
import { connectResolver, disconnectResolver } from './connect.ts';
import { readFiles } from './machine-facts.ts';
import { realSystem } from './real-system.ts';

const list = { kind: 'list', default: '', repeatable: true, section: 'Flags' } as const;

export const resolverSetup: Verb = {
  ...defineVerb({
    name: 'resolver setup',
    usage: '[flags]',
    summary: "lets the programs of this machine resolve Rollcall's names; needs root",
    details:
      'Configures systemd-resolved, dnsmasq, NetworkManager or a plain /etc/resolv.conf, and proves the result with a\n' +
      'lookup, so the host must be running. The set-up survives a reboot, and other names never depend on the host.\n' +
      "It undoes a change that harms the machine's own name, other names or the name servers of containers.\n" +
      "It can be repeated. Where a flag is missing, the host's settings in /etc/rollcall count.",
    options: {
      'dns-listen': { ...list, placeholder: 'ADDR:PORT,…', help: 'where the host answers DNS queries' },
      domain: { ...list, placeholder: 'DOMAIN,…', help: 'the domains of the service names' },
      print: flag('print the commands as a shell script, and change nothing'),
      undo: flag('remove everything that the set-up has added'),
    },
    async run({ args, session, values }) {
      if (args.length > 0) throw usageError('resolver setup takes no arguments; it finds the resolver by itself');
      const { clock, out, random, senses } = session;
      const context = { clock, out, random, senses, system: realSystem, isPrinted: values.print };
      try {
        if (values.undo) await disconnectResolver(context, await readFiles());
        else await connectResolver(context, await session.ownResponder(values));
      } catch (error) {
        throw new ExitError(exitCodes.error, messageOf(error));
      }
      return 0;
    },
  }),
  isOffline: true,
};
