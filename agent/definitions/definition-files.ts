// Determines the services to register from the contents of the definition directory: a pure
// function of the current files and of what was in effect before. The rules are:
//
// - A file with a problem removes nothing. What is valid in it takes effect, and the rest keeps its
//   last valid version: a typing error during an edit must not remove a healthy service from the
//   answers. To remove a service, correct or delete the file.
// - If two files define the same id, it stays with the file that defined it before, because a
//   copied file must not replace a healthy service. Of two new files, the one that sorts first
//   wins. The other service is reported.
// - A new service waits while another file has a check for it that cannot be used.

import { isDeepStrictEqual } from 'node:util';
import type { CheckDefinition } from '../checks/check-definition.ts';
import { type Demand, presumedDemands } from './consul-demands.ts';
import type { AddedCheck } from './consul-file.ts';
import { noEffect, type Problem } from './field-reader.ts';
import { type FileDefinitions, firstOf, type ParsedDefinitions, parseDefinitions } from './parse-definitions.ts';
import { isPortCheck } from './port-check.ts';
import { type DefinitionDefaults, definitionLimits, type ServiceDefinition } from './service-definition.ts';

/** The result of reading one file. */
export type FileContent =
  | { readonly text: string }
  /** `isSkipped`: it is no definition file. `mentions`: services for which it has checks. */
  | {
      readonly error: string;
      readonly line?: number;
      readonly isSkipped?: true;
      readonly mentions?: readonly string[];
    };

/** The texts of a file from which its definitions in effect follow. */
export interface FileVersions {
  /** The last text without a problem; none if there was always one. */
  readonly good?: string;
  /** Later texts that were valid in parts, oldest first. */
  readonly later: readonly string[];
}

/** A service and the source of its definition: a file name, or `api`. */
export interface SourcedService {
  readonly source: string;
  readonly definition: ServiceDefinition;
}

export interface SourcedCheck {
  readonly source: string;
  readonly definition: CheckDefinition;
}

export interface SourcedDemand extends Demand {
  readonly source: string;
}

export interface LoadedDefinitions {
  readonly services: readonly SourcedService[];
  /** Checks of the node itself, by id. */
  readonly nodeChecks: ReadonlyMap<string, SourcedCheck>;
  /** Warnings come last. */
  readonly problems: readonly Problem[];
}

export interface DefinitionFilesOptions extends DefinitionDefaults {
  /** The checks of files may run programs. */
  readonly runsScripts?: boolean;
}

/** Older ones are forgotten: a file is rarely edited so often without being correct once. */
const laterVersionsMax = 4;
/** For each file: about its conflicts with others. */
const conflictsMax = 20;

export class DefinitionFiles {
  readonly #options: DefinitionFilesOptions;
  /** What is in effect, by file name. */
  readonly #effective = new Map<string, FileDefinitions>();
  readonly #versions = new Map<string, FileVersions>();
  /** The files to which ids belong: `service ID`, or `check ID` for a check of the node. */
  #owners: ReadonlyMap<string, string> = new Map();
  /** The ids of the services that are in effect. */
  #served: ReadonlySet<string> = new Set();
  /** Those that several files define. */
  #contested: ReadonlySet<string> = new Set();
  /**
   * The present version of each file. Parsing a thousand files takes a second, and an edit changes
   * one.
   */
  readonly #parsed = new Map<string, { readonly text: string; readonly result: ParsedDefinitions }>();

  constructor(options: DefinitionFilesOptions) {
    this.#options = options;
  }

  /** What the next agent must recall, by file name. */
  get versions(): ReadonlyMap<string, FileVersions> {
    return this.#versions;
  }

  /** The files that keep the ids that others define, too. An agent without a disk forgets them. */
  get contestedOwners(): Readonly<Record<string, string>> {
    return Object.fromEntries([...this.#contested].map((key) => [key, this.#owners.get(key)!]));
  }

  get demands(): readonly SourcedDemand[] {
    return [...this.#effective].flatMap(([source, { demands = [] }]) => demands.map((it) => ({ ...it, source })));
  }

  /** The ids of all services. */
  get serviceIds(): ReadonlySet<string> {
    return new Set([...this.#owners.keys()].flatMap((key) => /^service (.*)$/s.exec(key)?.[1] ?? []));
  }

  /** `contestedOwners` of the last agent. Takes effect with the next `load`. */
  recallOwners(owners: Readonly<Record<string, string>>): void {
    this.#owners = new Map([...this.#owners, ...Object.entries(owners)]);
  }

  /** Before the first `load`: the versions that an earlier agent knew, by file name. Returns its services. */
  recall(versions: ReadonlyMap<string, FileVersions>): LoadedDefinitions['services'] {
    for (const [name, { good }] of versions) {
      if (good === undefined) continue;
      const parsed = this.#parse(name, good);
      // A newer version of the agent may have accepted fields that this one does not know.
      const isStrange = parsed.problems.length > 0;
      this.#take(name, isStrange ? parseDefinitions(name, good, this.#defaults, true) : parsed);
    }
    // These files share no ids, so now it is known to which file each id belongs.
    const { services } = this.#merge([...versions.keys()].sort(), []);
    for (const [name, known] of versions) {
      for (const text of known.later) this.#take(name, this.#parse(name, text));
      this.#versions.set(name, known);
    }
    return services;
  }

  /** Applies the current contents of the whole directory, by file name. */
  load(files: ReadonlyMap<string, FileContent>): LoadedDefinitions {
    for (const known of [this.#effective, this.#parsed, this.#versions]) {
      for (const name of [...known.keys()]) if (!files.has(name)) known.delete(name);
    }
    const names = [...files.keys()].sort();
    const found = names.flatMap((name) => this.#loadFile(name, files.get(name)!));
    const conflicts: Problem[] = [];
    const { nodeChecks, services } = this.#merge(names, conflicts);
    const problems = [...found.filter(({ isWarning }) => !isWarning), ...fewPerFile(conflicts)];
    const warnings = found.filter(({ isWarning }) => isWarning);
    this.#noteVersions(files, new Set(problems.map(({ source }) => source)));
    const checks = [...services.flatMap(checksOf), ...nodeChecks.values()];
    return { services, nodeChecks, problems: [...problems, ...fewPerFile(this.#idleScripts(checks)), ...warnings] };
  }

  get #defaults(): DefinitionDefaults {
    return { ...this.#options, scriptChecks: true };
  }

  #loadFile(name: string, content: FileContent): readonly Problem[] {
    const parsed =
      'error' in content ? unreadable(name, content, this.#versions.has(name)) : this.#parse(name, content.text);
    const kept = this.#take(name, parsed);
    const found = [...parsed.problems, ...(parsed.warnings ?? [])];
    return kept === 0 ? found : [...found, wholeFile(name, `services kept from its last valid version: ${kept}`)];
  }

  /** Returns how many services of earlier versions stay in effect. */
  #take(name: string, { problems, ...file }: ParsedDefinitions): number {
    const before = this.#effective.get(name);
    const after = problems.length === 0 || before === undefined ? file : combined(file, before);
    this.#effective.set(name, after);
    return after.services.length - file.services.length;
  }

  #parse(name: string, text: string): ParsedDefinitions {
    const known = this.#parsed.get(name);
    if (known?.text === text) return known.result;
    const result = parseDefinitions(name, text, this.#defaults);
    this.#parsed.set(name, { text, result });
    return result;
  }

  #noteVersions(files: ReadonlyMap<string, FileContent>, faulty: ReadonlySet<string>): void {
    for (const [name, content] of files) {
      if ('error' in content) continue;
      const { text } = content;
      const { later = [], ...known } = this.#versions.get(name) ?? {};
      const others = later.filter((each) => each !== text);
      if (!faulty.has(name)) this.#versions.set(name, { good: text, later: [] });
      else this.#versions.set(name, { ...known, later: [...others, text].slice(-laterVersionsMax) });
    }
  }

  /** Combines the files. */
  #merge(names: readonly string[], problems: Problem[]): Omit<LoadedDefinitions, 'problems'> {
    const owners = new Map<string, string>();
    const each = (visit: (source: string, file: FileDefinitions) => void): void => {
      for (const source of names) visit(source, this.#effective.get(source) ?? { services: [] });
    };
    const contested = new Set<string>();
    const claim = (source: string, key: string): void => {
      if (owners.has(key)) contested.add(key);
      if (!owners.has(key) || this.#owners.get(key) === source) owners.set(key, source);
    };
    each((source, { nodeChecks = [], services }) => {
      for (const { id } of services) claim(source, `service ${id}`);
      for (const { id } of nodeChecks) claim(source, `check ${id}`);
    });
    this.#owners = owners;
    this.#contested = contested;
    const services = new Map<string, SourcedService>();
    const nodeChecks = new Map<string, SourcedCheck>();
    const { checksPerNode, services: servicesMax } = definitionLimits;
    each((source, file) => {
      const report = (message: string) => problems.push(wholeFile(source, message));
      for (const definition of file.services) {
        const { id } = definition;
        const owner = owners.get(`service ${id}`);
        if (owner !== source) report(`the id "${id}" is already defined in ${owner}: ignored`);
        else if (services.size >= servicesMax) report(`"${id}" exceeds the limit of ${servicesMax} services: ignored`);
        else services.set(id, { source, definition });
      }
      for (const definition of file.nodeChecks ?? []) {
        const { id } = definition;
        const owner = owners.get(`check ${id}`);
        if (owner !== source) report(`the check "${id}" is already defined in ${owner}: ignored`);
        else if (nodeChecks.size >= checksPerNode) report(`the node has ${checksPerNode} checks: "${id}" is ignored`);
        else nodeChecks.set(id, { source, definition });
      }
    });
    const withhold = (source: string, id: string): void => {
      const service = services.get(id);
      if (service === undefined || this.#served.has(id)) return;
      services.delete(id);
      problems.push(wholeFile(service.source, `"${id}" is not registered until its check in ${source} can be used`));
    };
    const lacking: (readonly [string, string])[] = [];
    each((source, { addedChecks = [], incomplete = [] }) => {
      for (const id of [...addChecks(source, addedChecks, services, problems), ...incomplete])
        lacking.push([source, id]);
    });
    for (const [source, id] of lacking) withhold(source, id);
    this.#served = new Set(services.keys());
    return { services: [...services.values()], nodeChecks };
  }

  #idleScripts(checks: readonly SourcedCheck[]): readonly Problem[] {
    if (this.#options.runsScripts) return [];
    return checks
      .filter(({ definition }) => definition.target.kind === 'script')
      .map(({ definition: { id }, source }) =>
        wholeFile(source, `the check "${id}" does not run and is critical: it needs --enable-local-script-checks`),
      );
  }
}

/**
 * Adds the checks that are in other files than their services. Returns the ids of the services that
 * did not get one.
 */
function addChecks(
  source: string,
  added: readonly AddedCheck[],
  services: Map<string, SourcedService>,
  problems: Problem[],
): readonly string[] {
  const lacking: string[] = [];
  for (const { definition: check, serviceId } of added) {
    const service = services.get(serviceId);
    // The check of the port is only for a service that has no other.
    const checks = service?.definition.checks.filter((each) => !isPortCheck(each)) ?? [];
    const ignored = (why: string): void => {
      problems.push(wholeFile(source, `the check "${check.id}" is ignored: ${why}`));
      if (!checks.some(({ target }) => isDeepStrictEqual(target, check.target))) lacking.push(serviceId);
    };
    if (service === undefined) ignored(`no file has a service with the id "${serviceId}"`);
    else if (checks.some(({ id }) => id === check.id)) ignored(`"${serviceId}" already has one with this id`);
    else if (checks.length >= definitionLimits.checksPerService) ignored(`"${serviceId}" has ${checks.length} checks`);
    else services.set(serviceId, { ...service, definition: { ...service.definition, checks: [...checks, check] } });
  }
  return lacking;
}

function fewPerFile(problems: readonly Problem[]): readonly Problem[] {
  const bySource = new Map<string, Problem[]>(problems.map(({ source }) => [source, []]));
  for (const problem of problems) bySource.get(problem.source)!.push(problem);
  return [...bySource.values()].flatMap((list) => firstOf(list, conflictsMax));
}

/** `file`, and what only `before` defines. */
function combined(file: FileDefinitions, before: FileDefinitions): FileDefinitions {
  return {
    incomplete: file.incomplete ?? before.incomplete ?? [],
    demands: withMissing(file.demands ?? [], before.demands ?? [], ({ protection }) => protection),
    services: withMissing(file.services, before.services, ({ id }) => id),
    nodeChecks: withMissing(file.nodeChecks ?? [], before.nodeChecks ?? [], ({ id }) => id),
    addedChecks: withMissing(file.addedChecks ?? [], before.addedChecks ?? [], (each) =>
      JSON.stringify([each.serviceId, each.definition.id]),
    ),
  };
}

function withMissing<T>(list: readonly T[], before: readonly T[], keyOf: (item: T) => string): readonly T[] {
  const keys = new Set(list.map(keyOf));
  return [...list, ...before.filter((item) => !keys.has(keyOf(item)))];
}

function checksOf({ definition, source }: SourcedService): readonly SourcedCheck[] {
  return definition.checks.map((check) => ({ source, definition: check }));
}

function unreadable(
  source: string,
  content: Extract<FileContent, { error: string }>,
  wasRead: boolean,
): ParsedDefinitions {
  const problem = { ...wholeFile(source, content.error), line: content.line };
  if (content.isSkipped) return { services: [], problems: [], warnings: [noEffect(problem, content.error)] };
  const demands = wasRead ? [] : presumedDemands(source);
  return { services: [], problems: [problem], incomplete: content.mentions ?? [], demands };
}

function wholeFile(source: string, message: string): Problem {
  return { source, line: undefined, field: '', message };
}
