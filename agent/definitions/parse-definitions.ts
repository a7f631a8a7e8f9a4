// Parses the text of a definition file into services and problems: a pure function. The extension
// selects the syntax (YAML, JSON or HCL), and the content the format (ours or Consul's). A service
// with a problem is left out and costs the others nothing; definition-files.ts decides what happens
// then (it keeps the last valid version).

import { type Document, lineOf, plainValue } from '../../common/files/document-tree.ts';
import { FileProblem } from '../../common/files/file-problem.ts';
import { readJson } from '../../common/files/json-document.ts';
import { readYaml } from '../../common/files/yaml-documents.ts';
import { attempt } from '../../common/runtime/attempt.ts';
import { requireBeside } from '../../common/runtime/module-beside.ts';
import { isMapping } from '../../common/runtime/parsed-values.ts';
import type { CheckDefinition } from '../checks/check-definition.ts';
import { type Demand, mentionedDemands } from './consul-demands.ts';
import { type AddedCheck, isConsulFile, mentionedServices, readConsulFile } from './consul-file.ts';
import { FieldReader, noEffect, type Problem } from './field-reader.ts';
import { hclOutline } from './hcl-outline.ts';
import { hasOwnNodeChecks, readOwnNodeChecks } from './read-node-check.ts';
import { readService } from './read-service.ts';
import { type DefinitionDefaults, definitionLimits, type ServiceDefinition } from './service-definition.ts';

/** Size limit for one file; enough for 5000 simple services. */
export const definitionFileBytesMax = 1024 * 1024;
/** For each file; the others are only counted. */
const problemsMax = 20;
const warningsMax = 50;

/** What a file defines. Ids are unique. */
export interface FileDefinitions {
  readonly services: readonly ServiceDefinition[];
  readonly nodeChecks?: readonly CheckDefinition[];
  /** Only files in Consul's format have some. */
  readonly addedChecks?: readonly AddedCheck[];
  /** The ids of services for which the file has a check that cannot be used. */
  readonly incomplete?: readonly string[];
  readonly demands?: readonly Demand[];
}

export interface ParsedDefinitions extends FileDefinitions {
  readonly problems: readonly Problem[];
  /** Parts without effect. They cost nothing else. */
  readonly warnings?: readonly Problem[];
}

export function isDefinitionFile(name: string): boolean {
  return /\.(?:ya?ml|json|hcl)$/i.test(name);
}

/** `wasAccepted`: by an earlier run of the agent, which may have been of another version. */
export function parseDefinitions(
  name: string,
  text: string,
  defaults: DefinitionDefaults,
  wasAccepted = false,
): ParsedDefinitions {
  try {
    return readDocuments(name, documentsOf(name, text), defaults, wasAccepted);
  } catch (error) {
    if (!(error instanceof FileProblem)) throw error;
    const problem = { source: name, line: error.line, field: '', message: error.reason };
    const demands = mentionedDemands(text);
    return {
      services: [],
      problems: [problem],
      incomplete: mentionedServices(text),
      ...(demands.length > 0 && { demands }),
    };
  }
}

/** Throws a FileProblem. An empty file is one, because it may still be being written. */
function documentsOf(name: string, text: string): readonly ValuedDocument[] {
  if (Buffer.byteLength(text) > definitionFileBytesMax) {
    throw new FileProblem(`is larger than ${definitionFileBytesMax} bytes`);
  }
  const read = /\.json$/i.test(name) ? readJson : readYaml;
  const documents = text.trim() === '' ? [] : /\.hcl$/i.test(name) ? readHcl(text) : read(text).map(withValue);
  if (documents.length === 0) throw new FileProblem('is empty; expected a service');
  const [repeated] = documents.flatMap((document) => document.repeated);
  if (repeated !== undefined) throw new FileProblem('sets a key for the second time', repeated.line);
  return documents;
}

function readDocuments(
  source: string,
  documents: readonly ValuedDocument[],
  defaults: DefinitionDefaults,
  wasAccepted: boolean,
): ParsedDefinitions {
  const problems: Problem[] = [];
  const warnings: Problem[] = [];
  const ids = new Set<string>();
  const isYaml = !/\.(?:json|hcl)$/i.test(source);
  const files = documents.map(({ tree, value }): FileDefinitions => {
    const options = { lineOf: lineOf.bind(undefined, tree), wasAccepted, warnings, isYaml };
    const reader = new FieldReader(source, options, problems);
    const file = readFile(value, reader, defaults);
    const services = file.services.filter(
      ({ id }) => !ids.has(id) || reader.fail([], `another service in this file has the id "${id}"`),
    );
    for (const { id } of services) ids.add(id);
    return { ...file, services };
  });
  const all = {
    services: files.flatMap(({ services }) => services),
    nodeChecks: files.flatMap(({ nodeChecks = [] }) => nodeChecks),
    addedChecks: files.flatMap(({ addedChecks = [] }) => addedChecks),
    incomplete: files.flatMap(({ incomplete = [] }) => incomplete),
    demands: files.flatMap(({ demands = [] }) => demands),
  };
  if ([problems, warnings, ...Object.values(all)].every((list) => list.length === 0)) {
    warnings.push(noEffect({ source, line: undefined, field: '' }, 'it defines no service and no check'));
  }
  const lists = Object.entries({ ...all, warnings: firstOf(warnings, warningsMax) }).filter(
    ([, list]) => list.length > 0,
  );
  return { services: [], ...Object.fromEntries(lists), problems: firstOf(problems, problemsMax) };
}

export function firstOf(problems: readonly Problem[], countMax: number): readonly Problem[] {
  const next = problems[countMax];
  if (next === undefined) return problems;
  const more = `${problems.length - countMax} more`;
  const rest = { ...next, field: '', message: `${more} problems` };
  return [...problems.slice(0, countMax), next.isWarning ? noEffect(rest, `${more} fields`) : rest];
}

function readFile(value: unknown, reader: FieldReader, defaults: DefinitionDefaults): FileDefinitions {
  const own = withoutEmptyFields(isMapping(value) ? withoutExtensions(value) : undefined);
  if (isMapping(own) && hasOwnNodeChecks(own)) {
    return { services: [], nodeChecks: readOwnNodeChecks(own, reader, defaults.scriptChecks) };
  }
  return isConsulFile(value) ? readConsulFile(value, reader, defaults) : readOwnFile(value, reader, defaults);
}

function readOwnFile(value: unknown, reader: FieldReader, defaults: DefinitionDefaults): FileDefinitions {
  const before = reader.problems.length;
  const services = readServices(withoutEmptyFields(value), reader, defaults);
  // It may be a file of Consul in which `check` has a typing error.
  const isUnknown = services.length === 0 && reader.problems.length > before;
  return { services, incomplete: isUnknown ? mentionedServices(JSON.stringify(value)) : [] };
}

/**
 * `tags:` without a value is the same as no `tags`, but the key stays for read-service.ts to see. In
 * `meta` and `headers`, it is empty text.
 */
function withoutEmptyFields(value: unknown, parent = ''): unknown {
  if (Array.isArray(value)) return value.map((each) => withoutEmptyFields(each));
  if (!isMapping(value)) return value;
  const holdsText = parent === 'meta' || parent === 'headers';
  return Object.fromEntries(
    Object.entries(value).map(([name, content]) => {
      const empty = holdsText ? '' : name === 'services' ? [] : undefined;
      return [name, content === null ? empty : withoutEmptyFields(content, name)];
    }),
  );
}

function readServices(value: unknown, reader: FieldReader, defaults: DefinitionDefaults): readonly ServiceDefinition[] {
  if (!isMapping(value)) {
    reader.fail(
      [],
      `expected a mapping with service or services, got ${Array.isArray(value) ? 'a list' : 'one value'}`,
    );
    return [];
  }
  const fields = withoutExtensions(value);
  if (fields.services === undefined) {
    const service = readService(fields, [], reader, defaults);
    return service === undefined ? [] : [service];
  }
  const list = reader.list(reader.mapping(fields, [], ['services'])?.services, ['services'], definitionLimits.services);
  const services: ServiceDefinition[] = [];
  const ids = new Set<string>();
  for (const [index, each] of (list ?? []).entries()) {
    const path = ['services', index];
    const service = readService(each, path, reader, defaults);
    if (service === undefined) continue;
    if (ids.has(service.id)) reader.fail([...path, 'id'], `another service in this file has the id "${service.id}"`);
    else services.push(service);
    ids.add(service.id);
  }
  return services;
}

/** `$schema` is for editors, and `x-…` is a place for anchors, as in Compose files. */
function withoutExtensions(value: Readonly<Record<string, unknown>>): Readonly<Record<string, unknown>> {
  return Object.fromEntries(Object.entries(value).filter(([name]) => name !== '$schema' && !name.startsWith('x-')));
}

interface ValuedDocument extends Document {
  readonly value: unknown;
}

function withValue(document: Document): ValuedDocument {
  return { ...document, value: plainValue(document.tree) };
}

/**
 * Reads a file in HCL. The library gives the value, in which every block is a list of objects; hcl-outline.ts gives
 * the lines, and has refused before what would take the library too long. Throws a FileProblem.
 */
function readHcl(text: string): readonly ValuedDocument[] {
  // As in Consul, such a file may have JSON.
  if (text.trimStart().startsWith('{')) return readJson(text).map(withValue);
  const outline = hclOutline(text);
  const answer = parsed(`${text}\n`);
  if (answer.startsWith('{')) return [{ ...outline, value: JSON.parse(answer) }];
  // The rest of the library's message may quote the text.
  const line = /^unable to parse JSON: At (\d+):/.exec(answer)?.[1];
  const reason = 'is not valid HCL: look for a missing quote, comma, bracket or "="';
  throw new FileProblem(reason, line === undefined ? undefined : Math.min(Number(line), text.split('\n').length));
}

/** The library changes two global things when it loads, and needs whole stack traces to run. */
function parsed(text: string): string {
  const { stackTraceLimit } = Error;
  const hadRequire = 'require' in globalThis;
  try {
    // `parse` returns JSON, or a message that begins with "unable to". It may throw.
    const library: { parse(text: string): string } = requireBeside(import.meta.url, 'hcl-library.cts');
    Error.stackTraceLimit = Number.POSITIVE_INFINITY;
    return attempt(() => library.parse(text)) ?? '';
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
    if (!hadRequire) Reflect.deleteProperty(globalThis, 'require');
  }
}
