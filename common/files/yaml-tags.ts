// What the tags of YAML mean (yaml.org/type). Tools write them where people would not: yq before
// every merge key, PyYAML before bytes and sets. The library applies those of YAML 1.2 where the
// value has the usual spelling, and this file decides the rest. Pure.

import { isUtf8 } from 'node:buffer';
import type { ListTree, MappingTree, ScalarTree, Tree } from './document-tree.ts';
import { FileProblem } from './file-problem.ts';

const standard = 'tag:yaml.org,2002:';
export const mergeTag = `${standard}merge`;

/** A tag may be a password without quotes, so no message names one that is not in the tables below. */
export const unknownTag =
  'has a tag that is not standard YAML; remove the tag, or use quotes if the "!" is part of the value';

/** Each returns undefined if the content does not fit. */
type Meanings<T extends Tree> = Readonly<Record<string, (tree: T) => Tree | undefined>>;

const same = (tree: Tree): Tree => tree;

const ofScalars: Meanings<ScalarTree> = {
  str: same,
  merge: same,
  value: same,
  timestamp: (tree) => (/^\d{4}-\d\d?-\d\d?(?:$|[Tt\s])/.test(tree.text) ? tree : undefined),
  null: (tree) => (tree.value === null ? tree : undefined),
  int: (tree) => asNumber(tree, Number.isInteger),
  float: (tree) => asNumber(tree, Number.isFinite),
  bool(tree) {
    const value = typeof tree.value === 'boolean' ? tree.value : yamlBoolean(tree.text);
    return value === undefined ? undefined : { ...tree, value };
  },
  binary({ line, text }) {
    const encoded = text.replace(/\s/g, '');
    const bytes = Buffer.from(encoded, 'base64');
    if (bytes.toString('base64') !== encoded) return undefined;
    if (!isUtf8(bytes)) throw new FileProblem('has a !!binary value that is not text in UTF-8', line);
    return { line, value: bytes.toString(), text: bytes.toString() };
  },
};

const ofLists: Meanings<ListTree> = {
  seq: same,
  pairs: (tree) => pairsOf(tree) && tree,
  omap(tree) {
    const fields = new Map(pairsOf(tree));
    return fields.size === tree.items.length ? { line: tree.line, fields } : undefined;
  },
};

const ofMappings: Meanings<MappingTree> = {
  map: same,
  set({ fields, line }) {
    if (![...fields.values()].every((it) => 'value' in it && it.value === null)) return undefined;
    return { line, items: [...fields].map(([text, it]) => ({ line: it.line, value: text, text })) };
  },
};

/** What Python and Ruby write for plain text, lists and bytes. */
const synonyms: ReadonlyMap<string, string> = new Map([
  [`${standard}python/unicode`, 'str'],
  [`${standard}python/str`, 'str'],
  [`${standard}python/tuple`, 'seq'],
  ['!binary', 'binary'],
]);

/** The meaning of `tree` under `tag`, which is resolved: `tag:yaml.org,2002:set`. Throws a FileProblem. */
export function tagged(tree: Tree, tag: string | undefined): Tree {
  if (tag === undefined || tag === '!') return tree;
  const name = synonyms.get(tag) ?? (tag.startsWith(standard) ? tag.slice(standard.length) : '');
  if (name.startsWith('python/')) {
    throw new FileProblem("has a tag for Python's objects; write plain data with yaml.safe_dump", tree.line);
  }
  if (![ofScalars, ofLists, ofMappings].some((it) => Object.hasOwn(it, name))) {
    throw new FileProblem(unknownTag, tree.line);
  }
  const meant =
    'items' in tree ? ofLists[name]?.(tree) : 'fields' in tree ? ofMappings[name]?.(tree) : ofScalars[name]?.(tree);
  if (meant !== undefined) return meant;
  throw new FileProblem(`has a value that is no valid !!${name}; correct the value, or remove the tag`, tree.line);
}

function asNumber(tree: ScalarTree, fits: (value: number) => boolean): Tree | undefined {
  if (typeof tree.value === 'number') return tree;
  const text = tree.text.replaceAll('_', '').trim();
  return text !== '' && fits(Number(text)) ? { line: tree.line, value: Number(text), text } : undefined;
}

/** Undefined unless each item is a mapping with one key. */
function pairsOf({ items }: ListTree): (readonly [string, Tree])[] | undefined {
  const pairs = items.flatMap((item) => ('fields' in item && item.fields.size === 1 ? [...item.fields] : []));
  return pairs.length === items.length ? pairs : undefined;
}

/** The words of YAML 1.1, which are text in 1.2. They count where true or false is expected. */
export function yamlBoolean(text: string): boolean | undefined {
  if (/^(?:y|yes|on)$/i.test(text)) return true;
  return /^(?:n|no|off)$/i.test(text) ? false : undefined;
}
