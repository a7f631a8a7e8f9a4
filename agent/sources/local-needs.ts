// What ACLs demand for a change of this agent's services and checks. Pure.

import { type Need, toWrite } from '../../access/acl/rights.ts';
import type { ServiceDefinition } from '../definitions/service-definition.ts';
import type { LocalService } from '../state/local-service.ts';
import { maintenanceSubject, nodeSubject } from '../state/maintenance.ts';
import type { LocalCheck } from '../state/running-checks.ts';
import type { ServiceTable } from '../state/service-table.ts';

/** Throws a Refusal unless the client has all that is needed. */
export type Permit = (...needs: readonly Need[]) => void;

export interface LocalState {
  readonly node: string;
  service(id: string): LocalService | undefined;
  checks(id: string): readonly LocalCheck[];
}

export function stateOf(table: ServiceTable, node: string): LocalState {
  return { node, service: (id) => table.get(id), checks: (id) => table.checks(id) };
}

/** None for an id that nothing has. */
export function subjectNeeds(state: LocalState, id: string): readonly Need[] {
  if (id === nodeSubject) return [toWrite('node', state.node)];
  const service = state.service(id);
  return service === undefined ? [] : [toWrite('service', service.definition.service)];
}

/** Services may share the id of a check, and a report counts for all of them. */
export function checkNeeds(state: LocalState, id: string): readonly Need[] {
  const owners = state.checks(id).map(({ service }) => service?.definition.id ?? nodeSubject);
  return [...owners, maintenanceSubject(id)].flatMap((each) => (each === undefined ? [] : subjectNeeds(state, each)));
}

/** Also for the service that it replaces, and for those whose checks have the same ids. */
export function registrationNeeds(state: LocalState, { checks, id, service }: ServiceDefinition): readonly Need[] {
  return [toWrite('service', service), ...subjectNeeds(state, id), ...checks.flatMap((it) => checkNeeds(state, it.id))];
}
