// Interprets settings files, and collects all their mistakes, each with its place. The fields and their values
// come from the declarations of the commands' flags. Pure.

import { nearestName } from '../../common/config/nearest.ts';
import { type Option, propertyName } from '../../common/config/option.ts';
import { parseOptionValue } from '../../common/config/option-value.ts';
import { excerpt } from '../../common/config/rejected-values.ts';
import type { Document, Tree } from '../../common/files/document-tree.ts';
import { yamlBoolean } from '../../common/files/document-tree.ts';
import type { FileFinding } from '../../common/files/file-finding.ts';
import { intentionModes, intentionRecords } from '../../registry/records/intentions/intention.ts';
import { quoted } from '../../registry/records/names/dns-label.ts';
import { everyService, policyName } from '../../registry/records/routing/routing-keys.ts';
import { policyDefaults, type ServicePolicy } from '../../registry/records/routing/service-policy.ts';
import { type Split, splitProblem, type TagShare } from '../../registry/records/routing/split.ts';
import {
  settingFields,
  type TrafficSettings,
  trafficSettings,
} from '../../registry/records/routing/traffic-settings.ts';
import { ExitError, failure } from '../exit-error.ts';
import { entryOf } from '../intentions/input-checks.ts';
import { isPlainServiceName } from '../service-arguments.ts';
import { type PolicyValues, policyOf, policyOptions } from '../sites/policy-options.ts';
import {
  type FilePosition,
  inUsualOrder,
  policyFields,
  type SectionName,
  sectionNames,
  settingsLimits,
  type WantedService,
} from './settings.ts';
import type { SettingsFile } from './settings-files.ts';

export interface Settings {
  /** By `policyName`. */
  readonly services: ReadonlyMap<string, WantedService>;
  /** The files that have no service. */
  readonly emptyFiles: readonly string[];
  readonly findings: readonly FileFinding[];
}

/** Further mistakes are not reported. */
const findingsMax = { file: 100, all: 10_000 } as const;
const settingOfName = new Map(settingFields.map((field) => [trafficSettings[field].name, field]));

/** A part of a file. */
class Part {
  readonly tree: Tree;
  readonly place: FilePosition;
  readonly #report: (place: FilePosition, message: string) => void;

  constructor(
    tree: Tree,
    { field, file }: Omit<FilePosition, 'line'>,
    report: (place: FilePosition, message: string) => void,
  ) {
    this.tree = tree;
    this.place = { file, line: tree.line, field };
    this.#report = report;
  }

  /** Reports an ExitError of `read` at this place. */
  check<T>(read: (part: Part) => T): T | undefined {
    try {
      return read(this);
    } catch (error) {
      if (!(error instanceof ExitError)) throw error;
      this.#report(this.place, error.message);
      return undefined;
    }
  }

  /** The results for the fields that are right. `names`: those that it may have. */
  fields<T>(read: (name: string, part: Part) => T, names?: readonly string[]): T[] {
    const { place, tree } = this;
    if ('value' in tree && tree.value === null) throw failure('has no value; write {} if it is meant to be empty');
    if (!('fields' in tree)) throw failure('expected "name: value" pairs');
    return [...tree.fields].flatMap(([name, value]) => {
      const field = (place.field && `${place.field}.`) + name.slice(0, 100);
      const result = new Part(value, { ...place, field }, this.#report).check((part) => {
        if (names === undefined || names.includes(name)) return [read(name, part)];
        const nearest = nearestName(name.slice(0, 100).toLowerCase(), names);
        throw failure(`unknown field; ${nearest ? `did you mean ${nearest}?` : `expected ${names.join(', ')}`}`);
      });
      return result ?? [];
    });
  }

  /** One value counts as a list. */
  items(): Part[] {
    return 'items' in this.tree ? this.tree.items.map((item) => new Part(item, this.place, this.#report)) : [this];
  }

  /** As it was written. */
  text(): string {
    if (!('text' in this.tree)) throw failure('expected one value');
    if (this.tree.text === '') throw failure('has no value');
    return this.tree.text;
  }

  invalid(expected: string): never {
    throw failure(`${quoted(excerpt(this.text()))} is not valid: expected ${expected}`);
  }
}

export function readSettings(files: readonly SettingsFile[]): Settings {
  const services = new Map<string, WantedService>();
  const [findings, emptyFiles]: [FileFinding[], string[]] = [[], []];
  for (const source of files) {
    if ('problem' in source) {
      findings.push(source.problem);
      continue;
    }
    const { documents, file } = source;
    const before = findings.length;
    const report = (place: FilePosition, message: string): void => {
      if (findings.length < Math.min(before + findingsMax.file, findingsMax.all))
        findings.push({ ...place, severity: 'error', message });
    };
    let count = 0;
    for (const { repeated, tree } of documents) {
      for (const { key, line } of repeated) report({ file, line, field: key.slice(0, 100) }, 'is there twice');
      const readTop = (name: string, part: Part): void => {
        if (name === 'services') count += part.fields((...service) => readService(services, ...service)).length;
        // A place for anchors, as in Compose files.
        else if (!/^(?:x-|\$schema$)/.test(name)) throw failure('unknown field; expected services');
      };
      new Part(tree, { file, field: '' }, report).check((top) => top.fields(readTop));
    }
    if (count === 0 && findings.length === before) emptyFiles.push(file);
  }
  const hasContent = files.some((it) => 'problem' in it || it.documents.length > 0);
  for (const file of emptyFiles) {
    const severity = hasContent ? 'warning' : 'error';
    findings.push({ file, line: null, field: '', severity, message: hasContent ? 'has no service' : 'is empty' });
  }
  return { services, emptyFiles, findings };
}

/** A definition of services has a list there, or in Consul's format one service with a name. */
export function isSettings({ tree }: Document): boolean {
  const services = 'fields' in tree ? tree.fields.get('services') : undefined;
  if (services === undefined || !('fields' in services)) return false;
  return ![...services.fields].some(([name, value]) => name.toLowerCase() === 'name' && 'text' in value);
}

const readers: { readonly [Name in SectionName]: (part: Part) => Required<WantedService>[Name] } = {
  rules: readRules,
  split: readSplit,
  policy: readPolicy,
  intention: readIntention,
  'alias-of': (part) =>
    isPlainServiceName(part.text()) ? { service: part.text() } : part.invalid('the name of a service'),
};

function readService(services: Map<string, WantedService>, name: string, part: Part): void {
  if (name !== everyService && !isPlainServiceName(name))
    throw failure(`expected the name of one service, or "*" for all`);
  const service = services.get(policyName(name)) ?? { places: {} };
  if (services.set(policyName(name), service).size > settingsLimits.services)
    throw failure(`one run takes at most ${settingsLimits.services} services`);
  part.fields((field, content) => {
    const section = field as SectionName;
    const earlier = service.places[section];
    if (earlier !== undefined) throw failure(`is also in ${earlier.file}:${earlier.line}`);
    if (section === 'intention' && name === everyService)
      throw failure('intentions have no wildcards: name one service');
    if (section === 'alias-of' && name === everyService) throw failure('an alias is one name, and has no wildcards');
    service.places[section] = content.place;
    if (section === 'split' && 'items' in content.tree) service.isSplitOrdered = true;
    Object.assign(service, { [section]: readers[section](content) });
  }, sectionNames);
}

function readRules(section: Part): TrafficSettings {
  const read = (name: string, part: Part): [string, number | string] => {
    const field = settingOfName.get(name)!;
    const { expected, parse } = trafficSettings[field];
    // Tools for YAML 1.1 turn off into false.
    const text = 'value' in part.tree && part.tree.value === false ? 'off' : part.text();
    return [field, parse(text) ?? part.invalid(expected)];
  };
  return Object.fromEntries(section.fields(read, [...settingOfName.keys()]));
}

function readSplit(section: Part): Split {
  const read = (tag: string, part: Part): TagShare => {
    const number = /^(\d+(?:\.\d+)?) ?%?$/.exec(part.text())?.[1] ?? part.invalid('a percentage from 0 to 100');
    return { tag, percent: Number(number) };
  };
  const split = section.items().flatMap((item) => item.fields(read));
  const problem = splitProblem(split);
  if (problem !== undefined) throw failure(problem);
  return 'items' in section.tree ? split : inUsualOrder(split);
}

function readPolicy(section: Part): ServicePolicy {
  const read = (name: string, part: Part): [string, unknown] => {
    const option: Option = policyOptions[name as keyof typeof policyOptions];
    const text = (option.kind === 'list' ? part.items() : [part]).map((it) => it.text()).join();
    const parsed = parseOptionValue(option, option.kind === 'boolean' ? String(yamlBoolean(text) ?? text) : text);
    return [propertyName(name), 'value' in parsed ? parsed.value : part.invalid(parsed.expected)];
  };
  const given = Object.fromEntries(section.fields(read, [...policyFields(policyDefaults).keys()]));
  const values = { ...policyDefaults, failbackAfter: policyDefaults.failbackMs, ...given } as PolicyValues;
  return policyOf(values, { has: (name) => propertyName(name) in given });
}

function readIntention(section: Part): Required<WantedService>['intention'] {
  const lists = { callers: new Set<string>(), networks: new Set<string>() };
  let mode: (typeof intentionModes)[number] | undefined;
  const read = (name: string, part: Part): void => {
    if (name === 'mode') {
      mode = intentionModes.find((it) => it === part.text()) ?? part.invalid(intentionModes.join(' or '));
      return;
    }
    for (const entry of part.items().map((item) => item.check(() => entryOf(item.text()))))
      if (entry !== undefined) lists[entry.list].add(entry.text);
  };
  section.fields(read, ['mode', 'allow']);
  const intention = { mode, callers: [...lists.callers], networks: [...lists.networks] };
  const parsed = intentionRecords.read(
    JSON.stringify({ ...intention, mode: 'enforce', createdMs: Number.MAX_SAFE_INTEGER }),
  );
  if ('problem' in parsed) throw failure(parsed.problem);
  return 'fields' in section.tree && section.tree.fields.has('allow') ? intention : { ...intention, lacksAllow: true };
}
