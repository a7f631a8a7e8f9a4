// Converts a YAML (or JSON) configuration file to assignments. Keys are flag names at the top
// level, or etcd's nested ones (`client-transport-security: {cert-file: …}`). As in etcd, their
// case does not matter, the last of two equal keys counts, and unknown keys and further documents
// are ignored; each of these gets a warning. A value of the wrong type is an error.

import type { Document, MappingTree, Tree } from '../files/document-tree.ts';
import { yamlBoolean } from '../files/document-tree.ts';
import { FileProblem } from '../files/file-problem.ts';
import { readYaml } from '../files/yaml-documents.ts';
import { UsageError } from '../runtime/role.ts';
import type { Assignment } from './assignment.ts';
import { nearestName } from './nearest.ts';
import type { OptionTable } from './option.ts';

const warningsMax = 50;
const shownKeyLengthMax = 100;

interface FileContext {
  readonly path: string;
  readonly table: OptionTable;
  readonly keys: ReadonlyMap<string, string>;
  readonly sections: ReadonlySet<string>;
  readonly assignments: Assignment[];
  readonly warnings: string[];
}

export interface ConfigFile {
  readonly assignments: readonly Assignment[];
  /** Messages about parts without effect. */
  readonly warnings: readonly string[];
}

export function readConfigFile(table: OptionTable, path: string, text: string): ConfigFile {
  const [first, second] = documentsOf(path, text);
  if (first === undefined) return { assignments: [], warnings: [] };
  if (!('fields' in first.tree)) throw new UsageError(`${path}:1: expected settings as "name: value" lines`);
  const warnings = first.repeated.map(
    ({ key, line }) => `${path}:${line}: ${key.slice(0, shownKeyLengthMax)}: set twice; the earlier value is ignored`,
  );
  if (second !== undefined) warnings.unshift(`${path}:${second.tree.line}: only the first document is read`);
  const context: FileContext = { path, table, ...knownKeys(table), assignments: [], warnings };
  readMap(context, first.tree, '');
  const more = warnings.splice(warningsMax).length;
  if (more > 0) warnings.push(`${path}: ${more} more settings are ignored`);
  return context;
}

function documentsOf(path: string, text: string): readonly Document[] {
  try {
    return readYaml(text);
  } catch (error) {
    throw error instanceof FileProblem ? new UsageError(error.in(path)) : error;
  }
}

function knownKeys(table: OptionTable): { keys: Map<string, string>; sections: Set<string> } {
  const keys = new Map<string, string>();
  const sections = new Set<string>();
  for (const [name, option] of Object.entries(table)) {
    if (option.flagOnly === true) continue;
    for (const key of [name, ...(option.aliases ?? []), ...(option.fileKeys ?? [])]) {
      keys.set(key, name);
      const dot = key.lastIndexOf('.');
      if (dot > 0) sections.add(key.slice(0, dot));
    }
  }
  return { keys, sections };
}

function readMap(context: FileContext, { fields }: MappingTree, prefix: string): void {
  for (const [name, value] of fields) {
    const key = `${prefix}${name.toLowerCase()}`;
    if (!context.sections.has(key)) readSetting(context, key, value);
    else if ('fields' in value) readMap(context, value, `${key}.`);
    else if ('items' in value || value.value !== null) {
      throw new UsageError(`${context.path}:${value.line}: ${key}: expected a section of settings`);
    }
  }
}

function readSetting(context: FileContext, key: string, value: Tree): void {
  const { line } = value;
  const where = `${context.path}:${line}: ${key.slice(0, shownKeyLengthMax)}`;
  const name = context.keys.get(key);
  if (name === undefined) {
    // A place for anchors, as in Compose files.
    if (key.startsWith('x-')) return;
    const nearest = context.warnings.length < warningsMax ? nearestName(key, context.keys.keys()) : undefined;
    context.warnings.push(
      `${where}: unknown setting, ignored${nearest === undefined ? '' : `; did you mean ${nearest}?`}`,
    );
    return;
  }
  const written = textOf(value);
  if (written === undefined) throw new UsageError(`${where}: expected one value or a list of values`);
  if (context.assignments.some((earlier) => earlier.name === name)) {
    throw new UsageError(`${where}: set twice; it appears above under another name`);
  }
  const text = context.table[name]!.kind === 'boolean' ? String(yamlBoolean(written) ?? written) : written;
  // `wal-dir:` and `wal-dir: ""` mean the default, in the file as in the environment.
  if (text === '' && key.endsWith('token-file') && 'value' in value && value.value === null)
    context.warnings.push(`${where}: has no value, so no file is used`);
  if (text === '') return;
  context.assignments.push({ name, text, origin: { kind: 'file', path: context.path, line, key } });
}

/**
 * The original text of a scalar (`0x10` and `1e3` stay unchanged); the elements of a list, joined
 * by commas.
 */
function textOf(tree: Tree): string | undefined {
  if ('fields' in tree) return undefined;
  if ('text' in tree) return tree.text;
  const parts = tree.items.map(textOf);
  return parts.includes(undefined) ? undefined : parts.join(',');
}
