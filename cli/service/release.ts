// `service release`: ends the hold of instances whose agents went silent, so that they are dropped
// although they may still answer.

import { remove } from '../../common/wire/api/txn.ts';
import { changeWithNote } from '../change-author.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import { serviceHint } from '../reads/known-names.ts';
import { readRegistry } from '../reads/registry-read.ts';
import { usageError, withServiceName } from '../service-arguments.ts';
import { defineVerb, noOptions } from '../verb.ts';

export const serviceRelease = defineVerb({
  name: 'service release',
  usage: 'NAME [ID]',
  summary: 'drops instances that are held although their agents are unreachable',
  options: noOptions,
  async run({ args, session }) {
    const [service, id, ...more] = withServiceName(args);
    if (!service || more.length > 0) {
      throw usageError('service release needs the name of a service, and optionally the id of an instance');
    }
    const { instances } = await readRegistry(session, service);
    const held = instances.filter(
      ({ instance }) => instance.hold !== undefined && (id === undefined || id === instance.id || id === instance.slot),
    );
    if (held.length === 0) {
      const name = id === undefined ? '' : ` as "${id}"`;
      const hint = instances.length === 0 ? await serviceHint(session, service) : '';
      throw new ExitError(exitCodes.error, `no instance of "${service}" is held${name}${hint}`);
    }
    for (const { key, instance } of held) {
      await changeWithNote(session, [remove(key)], 'rollcall service release');
      session.out.write(`dropped ${service}/${instance.id}\n`, { service, dropped: [instance.id] });
    }
    return 0;
  },
});
