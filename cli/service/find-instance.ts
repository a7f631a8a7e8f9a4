// Finds the instance that a command names: by its id, or by the last part of its key if several
// hosts use the same id.

import { nearestNames } from '../../common/config/nearest.ts';
import { printableLine } from '../../common/printable-text.ts';
import { withoutTwins } from '../../registry/records/drains/drained-instances.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import { readAllLayouts } from '../reads/all-layouts.ts';
import { serviceHint, suggestion } from '../reads/known-names.ts';
import { type RegistryContent, readRegistry } from '../reads/registry-read.ts';
import type { Session } from '../session.ts';

/** How many instances the error lists. */
const choicesMax = 5;

export interface FoundInstance extends RegistryContent {
  readonly key: string;
  /** The last part of the key. */
  readonly slot: string;
}

/** With all instances of the service. Throws an ExitError that names the choices. */
export async function findInstance(session: Session, service: string, id: string): Promise<FoundInstance> {
  const { instances, unreadable } = await readRegistry(session, service);
  const slots = new Map([...instances, ...unreadable].map(({ key }) => [key.slice(key.lastIndexOf('/') + 1), key]));
  const named = instances.map(({ instance }) => instance).filter((instance) => instance.id === id);
  const sharing = withoutTwins(named).map(({ slot }) => slot);
  const [slot = '', ...others] = slots.has(id) ? [id] : sharing;
  const key = slots.get(slot);
  if (key === undefined) {
    const foreign = (await readAllLayouts(session, service)).instances.find(({ instance }) => instance.id === id);
    if (foreign !== undefined) {
      const where = `"${printableLine(foreign.key)}", a key of another system`;
      throw new ExitError(exitCodes.error, `${service}/${id} is at ${where}: Rollcall reads it, but never changes it`);
    }
    const ids = instances.map(({ instance }) => instance.id);
    const hint = slots.size === 0 ? await serviceHint(session, service) : suggestion(nearestNames(id, ids, choicesMax));
    throw new ExitError(exitCodes.error, `service "${service}" has no instance "${id}"${hint}`);
  }
  if (others.length === 0) return { key, slot, instances, unreadable };
  const choices = sharing.slice(0, choicesMax).join(' or ');
  throw new ExitError(exitCodes.error, `${sharing.length} instances have the id "${id}": use ${choices} instead`);
}
