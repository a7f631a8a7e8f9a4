// Changes the split of a service from the dashboard, with the checks of `rollcall service split`. The page names the
// split that the person saw, so nobody replaces one that they have not seen.

import type { Need } from '../access/acl/rights.ts';
import { registeredNames } from '../access/acl/sight.ts';
import { InvalidUpdate, type Patch, type StoredRecord, UnreadableRecord } from '../common/records/record-keys.ts';
import { jsonIn } from '../common/runtime/json-in.ts';
import { ApiError, Status } from '../common/wire/api/status.ts';
import { noteOperation, storeWithNote } from '../registry/records/journal/change-note.ts';
import { labelOfService } from '../registry/records/names/dns-label.ts';
import { everyService } from '../registry/records/routing/routing-keys.ts';
import { rulesRecords, type ServiceRules } from '../registry/records/routing/service-rules.ts';
import { asAnswered } from '../registry/resolve/selector.ts';
import { withFallbackMark } from '../registry/resolve/split-parts.ts';
import { splitRefusals } from '../registry/resolve/split-review.ts';
import type { Dashboard } from './dashboard.ts';
import type { PageCaller } from './page-caller.ts';
import { toChangeInstance } from './page-needs.ts';

type View = Pick<Dashboard, 'hello' | 'registry'>;

export interface SplitChange {
  readonly label: string;
  /** As JSON. An empty list removes the service's own split. */
  readonly split: string;
  /** The one that the page has shown, as JSON. */
  readonly was: string;
}

export function maySplit(caller: PageCaller, view: View, label: string): boolean {
  return isOffered(view) && caller.mayWrite && needsOf(view, label).every(caller.access().may);
}

/** Rejects with an ApiError, and has then changed nothing. */
export async function changeSplit(caller: PageCaller, view: View, { label, split, was }: SplitChange): Promise<void> {
  const { catalog } = view.registry;
  caller.permit(...needsOf(view, label));
  if (!isOffered(view)) throw refused('a host may not change splits: use the dashboard of a core node');
  const entry = label === labelOfService(label) ? catalog.service(label) : undefined;
  if (entry === undefined) throw new ApiError(Status.NOT_FOUND, 'this service has no instance');
  const common = catalog.routing.rules.splitOf(everyService);
  const instances = Array.from(asAnswered(entry, catalog).members(), ({ instance }) =>
    withFallbackMark(instance, catalog.routing.policyOf(label)),
  );
  const conflict = new ApiError(Status.ABORTED, 'the split has changed in the meantime: cancel, and look at it again');
  const patchOf = (stored: StoredRecord<ServiceRules> | undefined): Patch<ServiceRules> => {
    const before = stored?.record.split ?? common;
    if (JSON.stringify(before) !== was) throw conflict;
    const shares = rulesRecords.parse(JSON.stringify({ split: jsonIn(split) ?? null })).split!;
    const causes =
      shares.length > 0 ? splitRefusals(shares, instances, before) : splitRefusals(common, instances, common);
    if (causes.length > 0) throw refused(`${causes.join('; ')}; only "rollcall service split --force" overrides this`);
    return { split: shares.length > 0 ? shares : undefined };
  };
  const store = storeWithNote(caller, noteOperation(view.hello.name, { by: caller.name, why: 'on the dashboard' }));
  await rulesRecords.update(store, label, patchOf, { exhausted: () => conflict }).catch((error: unknown) => {
    throw error instanceof UnreadableRecord || error instanceof InvalidUpdate ? refused(error.message) : error;
  });
}

/** The user of a host has no right to rules. */
function isOffered({ hello: { access, datacenter, role } }: View): boolean {
  return datacenter === undefined && (role === 'server' || (access?.user ?? access?.cert) === undefined);
}

function needsOf({ registry }: View, label: string): Need[] {
  return registeredNames(registry.catalog, label).map((name) => toChangeInstance(name, rulesRecords.key(label)));
}

function refused(message: string): ApiError {
  return new ApiError(Status.FAILED_PRECONDITION, message);
}
