// Turns the contents of the definition directory into events. definitions/definition-files.ts
// decides what each file defines, and which version of a broken one counts.

import type { Logger } from '../../common/log.ts';
import {
  DefinitionFiles,
  type FileContent,
  type FileVersions,
  type SourcedService,
} from '../definitions/definition-files.ts';
import { formatProblem } from '../definitions/field-reader.ts';
import { nodeSubject } from '../state/maintenance.ts';
import type { ServiceTable } from '../state/service-table.ts';

export interface FileSourceOptions {
  readonly table: ServiceTable;
  readonly node: string;
  readonly runsScripts?: boolean;
  readonly log: Logger;
  readonly onProblems: (problems: readonly string[]) => void;
}

export class FileSource {
  /** The problems of the last `set` that are more than warnings. */
  errors: readonly string[] = [];
  /** The services of the files when the last agent ended. */
  last: readonly SourcedService[] = [];
  readonly #options: FileSourceOptions;
  readonly #files: DefinitionFiles;
  #contents: ReadonlyMap<string, FileContent> = new Map();
  /** Ids of services. */
  #inLastFiles: ReadonlySet<string> = new Set();
  /** Already logged, so that a rescan does not log them again. */
  #problems: ReadonlySet<string> = new Set();

  constructor(options: FileSourceOptions) {
    this.#options = options;
    this.#files = new DefinitionFiles({ node: options.node, runsScripts: options.runsScripts ?? false });
  }

  /** Before the first `set`: what the last agent returned there. */
  recall(versions: ReadonlyMap<string, FileVersions>): void {
    this.last = this.#files.recall(versions);
    this.#inLastFiles = this.#files.serviceIds;
  }

  /** Whether a definition file had this service when the last agent ended. */
  had(id: string): boolean {
    return this.#inLastFiles.has(id);
  }

  get demands(): DefinitionFiles['demands'] {
    return this.#files.demands;
  }

  /** The definition files that keep the ids that others define, too. */
  get contestedOwners(): Readonly<Record<string, string>> {
    return this.#files.contestedOwners;
  }

  /** `contestedOwners` of the last agent, which may have had no disk to keep them. */
  recallOwners(owners: Readonly<Record<string, string>>): void {
    const own = this.contestedOwners;
    if (Object.keys(own).every((key) => (owners[key] ?? own[key]) === own[key])) return;
    this.#files.recallOwners(owners);
    this.set(this.#contents);
  }

  /** Returns what the next agent must know of these files. */
  set(contents: ReadonlyMap<string, FileContent>): ReadonlyMap<string, FileVersions> {
    const { log, onProblems, table } = this.#options;
    this.#contents = contents;
    const { services, nodeChecks, problems } = this.#files.load(contents);
    const lines = new Set(problems.map(formatProblem));
    for (const each of problems) {
      const problem = formatProblem(each);
      if (this.#problems.has(problem)) continue;
      if (each.isWarning) log.warn('a part of the definitions is not used', { problem });
      else log.error('invalid service definition', { problem });
    }
    this.#problems = lines;
    this.errors = problems.filter(({ isWarning }) => !isWarning).map(formatProblem);
    onProblems([...lines]);
    const counts = { files: contents.size, services: services.length, problems: problems.length };
    log.info('service definitions loaded', counts);
    table.submit(nodeSubject, { kind: 'file checks', checks: nodeChecks });
    table.submitAll('file', services);
    return this.#files.versions;
  }
}
