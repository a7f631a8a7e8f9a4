// Everything that the agent has been told about one service id, and which of it counts. Only
// transition.ts makes new rows. Pure.
//
// Worked example: `web.yaml` defines web-1, and a container has the same id. The row has both, and
// the file's runs. When the file is deleted, the container's runs in its place.

import type { CheckDefinition } from '../checks/check-definition.ts';
import type { SourcedCheck, SourcedService } from '../definitions/definition-files.ts';
import { isGuess } from '../definitions/recovered-fields.ts';
import type { DefinitionFields, ServiceDefinition } from '../definitions/service-definition.ts';
import type { ContainerService } from '../docker/containers.ts';
import type { CatalogTags } from './catalog-tags.ts';
import type { Maintenance } from './maintenance.ts';

/** No definition file can have this name, because it has no extension. */
export const apiSource = 'api';

/** What a client of the API has sent, and the same combined with the defaults of this agent. */
export interface Registered<Definition> {
  readonly fields: DefinitionFields;
  readonly definition: Definition;
}

/** The part of a row that the data directory keeps. */
export interface StoredPart {
  /** May also be recovered from the registry (recovered-fields.ts). */
  readonly api?: Registered<ServiceDefinition> | undefined;
  readonly maintenance?: Maintenance | undefined;
  readonly catalogTags?: CatalogTags | undefined;
  /** Only in the row of the node, by their ids. */
  readonly apiChecks?: ReadonlyMap<string, Registered<CheckDefinition>> | undefined;
}

export interface Row extends StoredPart {
  /** `nodeSubject` for the row of the node. */
  readonly id: string;
  readonly file?: SourcedService | undefined;
  readonly container?: ContainerService | undefined;
  /** That of the file or the container, if it was critical for too long. */
  readonly abandoned?: ServiceDefinition | undefined;
  /** Only in the row of the node, by their ids. */
  readonly fileChecks?: ReadonlyMap<string, SourcedCheck> | undefined;
}

/**
 * Files take precedence over the API, because they are what an operator looks at. Both take
 * precedence over containers, because an image must not replace a service of the host. What was
 * recovered may be only a guess, and then comes last.
 */
export function chosenService({ abandoned, api, container, file }: Row): SourcedService | undefined {
  const registered = api && { source: apiSource, definition: api.definition };
  const chosen =
    file ?? (api !== undefined && isGuess(api.fields) ? (container ?? registered) : (registered ?? container));
  return chosen?.definition === abandoned ? undefined : chosen;
}

/** The checks of the node, with the same precedence. */
export function chosenChecks({ apiChecks = new Map(), fileChecks = new Map() }: Row): readonly CheckDefinition[] {
  const registered = [...apiChecks].flatMap(([id, check]) => (fileChecks.has(id) ? [] : check));
  return [...fileChecks.values(), ...registered].map(({ definition }) => definition);
}

export function isEmpty({ api, apiChecks, catalogTags, container, file, fileChecks, maintenance }: Row): boolean {
  return (api ?? apiChecks ?? catalogTags ?? container ?? file ?? fileChecks ?? maintenance) === undefined;
}
