// Adapter: finds the files that a path names, and reads them into documents. settings-reader.ts interprets those.

import { readdirSync, realpathSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import type { Budget, Document } from '../../common/files/document-tree.ts';
import { type FileFinding, findingOf } from '../../common/files/file-finding.ts';
import { FileProblem } from '../../common/files/file-problem.ts';
import { readJson } from '../../common/files/json-document.ts';
import { decodeSettings, readUserBytes } from '../../common/files/user-file.ts';
import { readYaml } from '../../common/files/yaml-documents.ts';
import { jsonIn } from '../../common/runtime/json-in.ts';
import { formatSize } from '../../common/runtime/units.ts';
import { settingsLimits } from './settings.ts';

export type SettingsFile =
  | { readonly file: string; readonly documents: readonly Document[] }
  | { readonly file: string; readonly problem: FileFinding };

const documentLimits = { keysPerMapping: settingsLimits.services, parts: settingsLimits.parts };

export const settingsBudget = () => ({ ...settingsLimits, characters: settingsLimits.bytes });

/** `-` stands for `input`. Never rejects: a path that cannot be read is a file with a problem. */
export async function readSettingsFiles(
  paths: readonly string[],
  input: Readable,
  budget = settingsBudget(),
): Promise<SettingsFile[]> {
  const files: SettingsFile[] = [];
  const seen = new Set<string>();
  for (const path of new Set(paths)) {
    let file = path === '-' ? 'standard input' : path;
    try {
      const names = path === '-' ? [file] : filesAt(path, seen, files);
      for (file of names) {
        const bytes = path === '-' ? await readInput(input) : readUserBytes(file, settingsLimits.bytes);
        files.push(parsedSettings(file, bytes, budget));
        if (isSpent(budget)) return files;
      }
    } catch (error) {
      files.push({ file, problem: findingOf(file, error) });
    }
  }
  return files;
}

const isSpent = (budget: Budget): boolean => Object.values(budget).some((left) => left < 0);

/**
 * Subdirectories count too, or `--prune` would remove their services. For the same reason, a broken link and an
 * empty directory, such as a missing submodule, are added to `empty`. `seen` ends loops of links.
 */
function filesAt(path: string, seen: Set<string>, empty: SettingsFile[], isNamed = true): string[] {
  const isSettings = isNamed || /\.(?:ya?ml|json)$/i.test(path);
  const stats = statSync(path, { throwIfNoEntry: isSettings });
  if (stats === undefined || (!isNamed && stats.isDirectory() && readdirSync(path).length === 0))
    empty.push({ file: path, documents: [] });
  if (stats === undefined || !(stats.isDirectory() || isSettings)) return [];
  // A pipe has no real path.
  const identity = stats.isFIFO() ? path : realpathSync(path);
  if (seen.has(identity)) return [];
  if (seen.add(identity).size > settingsLimits.files)
    throw new FileProblem(`has more than ${settingsLimits.files} files`);
  if (!stats.isDirectory()) return [path];
  // Hidden files belong to editors, to version control and to Kubernetes.
  const names = readdirSync(path).filter((name) => !name.startsWith('.'));
  const files = names.sort().flatMap((name) => filesAt(join(path, name), seen, empty, false));
  if (files.length === 0 && isNamed) throw new FileProblem('has no file named *.yaml, *.yml or *.json');
  return files;
}

async function readInput(input: Readable): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of input as AsyncIterable<Buffer>) {
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > settingsLimits.bytes) break;
  }
  return Buffer.concat(chunks);
}

export function parsedSettings(file: string, bytes: Buffer, budget = settingsBudget()): SettingsFile {
  try {
    budget.bytes -= bytes.length;
    if (budget.bytes < 0)
      throw new FileProblem(`the files have more than ${formatSize(settingsLimits.bytes)} together`);
    const text = decodeSettings(bytes);
    const isJson = text.trim() !== '' && (/\.json$/i.test(file) || jsonIn(text) !== undefined);
    return { file, documents: (isJson ? readJson : readYaml)(text, documentLimits, budget) };
  } catch (error) {
    const problem = findingOf(file, error);
    const together = isSpent(budget) && budget.bytes + bytes.length < settingsLimits.bytes;
    const message = together ? `${problem.message}; the files before it count too` : problem.message;
    return { file, problem: { ...problem, message } };
  }
}
