// Converts a YAML (or JSON) configuration file to assignments. Keys are flag names at the top
// level, or etcd's nested ones (`client-transport-security: {cert-file: …}`). As in etcd, their
// case does not matter, the last of two equal keys counts, and unknown keys and further documents
// are ignored; each of these gets a warning. A value of the wrong type is an error.

import type { Document, MappingTree, Tree } from '../files/document-tree.ts';
import { FileProblem } from '../files/file-problem.ts';
import { invisibleName, invisibleNotes, nearestNote, withNote } from '../files/invisible-characters.ts';
import { withPlainLines } from '../files/user-text.ts';
import { readYaml } from '../files/yaml-documents.ts';
import { yamlBoolean } from '../files/yaml-tags.ts';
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
  /** By line. */
  readonly invisible: ReadonlyMap<number, string>;
  readonly assignments: Assignment[];
  readonly warnings: string[];
}

export interface ConfigFile {
  readonly assignments: readonly Assignment[];
  /** Messages about parts without effect. */
  readonly warnings: readonly string[];
}

export function readConfigFile(table: OptionTable, path: string, text: string): ConfigFile {
  const plain = withPlainLines(text);
  const invisible = invisibleNotes(plain);
  const [first, second] = documentsOf(path, plain, invisible);
  if (first === undefined) return { assignments: [], warnings: [] };
  if (!('fields' in first.tree))
    throw new UsageError(withNote(`${path}:1: expected settings as "name: value" lines`, nearestNote(invisible)));
  const warnings = first.repeated.map(
    ({ key, line }) => `${path}:${line}: ${key.slice(0, shownKeyLengthMax)}: set twice; the earlier value is ignored`,
  );
  if (second !== undefined) warnings.unshift(`${path}:${second.tree.line}: only the first document is read`);
  const context: FileContext = { path, table, ...knownKeys(table), invisible, assignments: [], warnings };
  readMap(context, first.tree, '');
  const more = warnings.splice(warningsMax).length;
  if (more > 0) warnings.push(`${path}: ${more} more settings are ignored`);
  return context;
}

function documentsOf(path: string, text: string, invisible: FileContext['invisible']): readonly Document[] {
  try {
    return readYaml(text);
  } catch (error) {
    throw error instanceof FileProblem
      ? new UsageError(withNote(error.in(path), nearestNote(invisible, error.line)))
      : error;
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
      throw new UsageError(
        withNote(
          `${context.path}:${value.line}: ${key}: expected a section of settings`,
          nearestNote(context.invisible, value.line),
        ),
      );
    }
  }
}

function readSetting(context: FileContext, key: string, value: Tree): void {
  const { line } = value;
  const where = `${context.path}:${line}: ${key.slice(0, shownKeyLengthMax)}`;
  const name = context.keys.get(key);
  const invisible = context.invisible.get(line);
  if (name === undefined) {
    // A place for anchors, as in Compose files.
    if (key.startsWith('x-')) return;
    const nearest = context.warnings.length < warningsMax ? nearestName(key, context.keys.keys()) : undefined;
    context.warnings.push(
      withNote(`${where}: unknown setting, ignored`, invisible ?? (nearest && `did you mean ${nearest}?`)),
    );
    return;
  }
  const written = textOf(value);
  if (written === undefined)
    throw new UsageError(withNote(`${where}: expected one value or a list of values`, invisible));
  if (context.assignments.some((earlier) => earlier.name === name)) {
    throw new UsageError(`${where}: set twice; it appears above under another name`);
  }
  const text = context.table[name]!.kind === 'boolean' ? String(yamlBoolean(written) ?? written) : written;
  // `wal-dir:` and `wal-dir: ""` mean the default, in the file as in the environment.
  if (text === '' && key.endsWith('token-file') && 'value' in value && value.value === null)
    context.warnings.push(`${where}: has no value, so no file is used`);
  if (text === '') return;
  // The value may be in the following lines.
  const note = invisibleName(text) && nearestNote(context.invisible, line);
  context.assignments.push({ name, text, origin: { kind: 'file', path: context.path, line, key }, invisible: note });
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
