// Checks the files below the paths of `rollcall validate`. Each file is judged by itself: as settings for
// `rollcall apply`, or as a definition. The definitions of one subfolder count as the files of one agent.

import { readdirSync, realpathSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { readDefinitionDirectory, readDefinitionFile } from '../agent/definitions/definition-directory.ts';
import { DefinitionFiles, type FileContent } from '../agent/definitions/definition-files.ts';
import { definitionFileBytesMax } from '../agent/definitions/parse-definitions.ts';
import { settingsLimits } from '../cli/apply/settings.ts';
import { readSettingsFiles } from '../cli/apply/settings-files.ts';
import { isSettings, readSettings } from '../cli/apply/settings-reader.ts';
import { type FileFinding, findingOf } from '../common/files/file-finding.ts';
import { FileProblem } from '../common/files/file-problem.ts';
import { attempt } from '../common/runtime/attempt.ts';
import { complain } from './process-shell.ts';

export interface PathFindings {
  readonly services: number;
  readonly findings: readonly FileFinding[];
}

/** `unclear`: it is empty or damaged, or has no service. */
type Kind = 'settings' | 'definition' | 'unclear';
type AgentFiles = Map<string, FileContent>;

/** `settingsPaths` are read as `apply` reads them, whatever they contain. */
export async function checkPaths(paths: readonly string[], settingsPaths: readonly string[]): Promise<PathFindings> {
  const tree = new SortedTree(settingsPaths);
  for (const path of paths) await tree.add(path);
  const settings = readSettings(await readSettingsFiles(tree.settings, process.stdin));
  const defined = tree.agents.map((files) => new DefinitionFiles({ node: 'NODE', runsScripts: true }).load(files));
  const findings = defined
    .flatMap(({ problems }) => problems)
    .map(({ source, line = null, field, message, isWarning }): FileFinding => {
      return { file: source, line, severity: isWarning ? 'warning' : 'error', field, message };
    });
  return {
    services: defined.reduce((sum, { services }) => sum + services.length, settings.services.size),
    findings: [...tree.unreadable, ...findings, ...settings.findings],
  };
}

class SortedTree {
  readonly settings: string[];
  /** The first has the definitions that are named, or lie directly in a named folder. */
  readonly agents: AgentFiles[] = [new Map()];
  readonly unreadable: FileFinding[] = [];
  /** Ends loops of links. */
  readonly #seen = new Set<string>();

  constructor(settings: readonly string[]) {
    this.settings = [...settings];
  }

  async add(path: string, agent: AgentFiles = this.agents[0]!): Promise<void> {
    try {
      const stats = path === '-' ? undefined : statSync(path);
      if (stats?.isDirectory()) await this.#addFolder(path, agent);
      // A pipe can be read only once.
      else if (stats === undefined || stats.isFIFO()) this.settings.push(path);
      else await this.#addFile(path, agent);
    } catch (error) {
      this.unreadable.push(findingOf(path, error));
    }
  }

  async #addFile(path: string, agent: AgentFiles): Promise<void> {
    const kind = await kindOf(path);
    if (kind === 'settings') return void this.settings.push(path);
    const content = (await readDefinitionFile(path)) ?? { error: 'does not exist' };
    // A file that was named must not pass without being read.
    agent.set(join(path), 'isSkipped' in content ? { error: content.error } : content);
    if (kind !== 'unclear') return;
    const flag = path.endsWith('.env') ? '--env-file' : '--config-file';
    complain(`If ${path} has the settings of a role, use: rollcall validate --role host ${flag} ${path}`);
  }

  async #addFolder(folder: string, agent: AgentFiles): Promise<void> {
    if (this.#seen.has(realpathSync(folder))) return;
    if (this.#seen.add(realpathSync(folder)).size > settingsLimits.files)
      throw new FileProblem(`is one of more than ${settingsLimits.files} folders`);
    const files: { readonly path: string; readonly content: FileContent; readonly kind: Kind | undefined }[] = [];
    for (const [name, content] of await readDefinitionDirectory(folder)) {
      const path = join(folder, name);
      files.push({ path, content, kind: 'isSkipped' in content ? undefined : await kindOf(path) });
    }
    const has = (wanted: Kind): boolean => files.some(({ kind }) => kind === wanted);
    const folders = readdirSync(folder)
      .filter((name) => !name.startsWith('.') && !['lost+found', 'node_modules'].includes(name))
      .sort()
      .map((name) => join(folder, name))
      .filter((path) => attempt(() => statSync(path).isDirectory()));
    // What an agent would skip deserves a warning only in a folder that is meant for an agent.
    const isOfAgent = has('definition') || (!has('settings') && folders.length === 0 && agent === this.agents[0]);
    for (const { content, kind, path } of files) {
      if (kind === 'settings' || (kind === 'unclear' && has('settings') && !isOfAgent)) this.settings.push(path);
      else if (kind !== undefined || isOfAgent) agent.set(path, content);
    }
    for (const path of folders) await this.add(path, this.agents[this.agents.push(new Map()) - 1]);
  }
}

async function kindOf(path: string): Promise<Kind> {
  if (/\.hcl$/i.test(path)) return 'definition';
  const stats = attempt(() => statSync(path));
  if (!stats?.isFile()) return 'unclear';
  const [file] = await readSettingsFiles([path], process.stdin);
  if (!('documents' in file!)) return stats.size > definitionFileBytesMax ? 'settings' : 'unclear';
  if (file.documents.some(isSettings)) return 'settings';
  const tree = file.documents[0]?.tree;
  const keys = tree !== undefined && 'fields' in tree ? [...tree.fields.keys()] : [];
  return keys.some((key) => /^(?:service|check)s?$/i.test(key)) ? 'definition' : 'unclear';
}
