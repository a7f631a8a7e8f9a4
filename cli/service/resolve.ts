// `service resolve`: prints host:port of each passing instance, one per line, for scripts.

import { printableLine } from '../../common/printable-text.ts';
import { isServing } from '../../registry/model/instance.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import { defineVerb, textFlag } from '../verb.ts';
import { readAllLayouts } from './all-layouts.ts';
import { serviceNameOf } from './arguments.ts';
import { serviceHint } from './known-names.ts';
import { placeOf } from './place.ts';

export const serviceResolve = defineVerb({
  name: 'service resolve',
  usage: 'NAME [flags]',
  summary: 'prints host:port of each passing instance of a service',
  options: { tag: textFlag('', 'TAG', 'only instances with this tag') },
  async run({ args, values, session }) {
    const service = serviceNameOf(args, 'service resolve');
    const { instances, unreadable } = await readAllLayouts(session, service);
    for (const { key, problem } of unreadable) session.out.complain(`unreadable: ${key}: ${problem}`);
    const passing = instances
      .map(({ instance }) => instance)
      .filter((instance) => isServing(instance) && (values.tag === '' || instance.tags.includes(values.tag)));
    if (passing.length === 0) {
      const tagged = values.tag === '' ? '' : ` with tag "${values.tag}"`;
      const hint = tagged !== '' && instances.length > 0 ? '' : await serviceHint(session, service);
      throw new ExitError(exitCodes.error, `service "${service}" has no passing instance${tagged}${hint}`);
    }
    const addresses = passing.map(placeOf);
    if (session.printer.format === 'json') session.out.write(`${JSON.stringify(addresses)}\n`);
    else session.out.write(addresses.map((address) => `${printableLine(address)}\n`).join(''));
    return 0;
  },
});
