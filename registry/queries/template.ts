// Fills in the variables of a query template for one name. Its regular expression has Go's syntax and runs
// in linear time, because every DNS client chooses the text. Pure.

import type { RE2JS } from 're2js';
import { FieldProblem } from '../../common/consul/json-fields.ts';
import { lateLibraries } from '../../common/runtime/late-libraries.ts';
import { quoted } from '../records/names/dns-label.ts';
import { isTemplate, type PreparedQuery, type ServiceQuestion } from '../records/routing/prepared-query.ts';

const instructionsMax = 500;
const variable = /\$\$\{|\$\{([^}]*)(\}?)/g;
const patterns = new WeakMap<PreparedQuery, RE2JS>();

/** What the query asks for this name. Throws a FieldProblem if the template is wrong, and then for any name. */
export function filledIn(query: PreparedQuery, name: string): ServiceQuestion {
  if (!isTemplate(query)) return query.Service;
  const values = valuesFor(query, name);
  const fill = (text: string): string =>
    text.replace(variable, (whole, inner: string | undefined, end: string | undefined) => {
      if (inner === undefined) return '${';
      const value = end === '' ? undefined : values(inner.trim());
      if (value !== undefined) return value;
      throw new FieldProblem(`Service: ${quoted(whole)} is not name.full, name.prefix, name.suffix or match(N)`);
    });
  const service = mapTexts(query.Service, fill) as ServiceQuestion;
  return query.Template.RemoveEmptyTags ? { ...service, Tags: service.Tags.filter((tag) => tag !== '') } : service;
}

function valuesFor(query: PreparedQuery, name: string): (variable: string) => string | undefined {
  const matcher = patternOf(query).matcher(name);
  const groups = query.Template.Regexp !== '' && matcher.find() ? matcher.groupCount() : -1;
  const named = new Map([
    ['name.full', name],
    ['name.prefix', query.Name],
    ['name.suffix', name.startsWith(query.Name) ? name.slice(query.Name.length) : name],
    ['agent.segment', ''],
  ]);
  return (text) => {
    const group = /^match\( ?(\d{1,9}) ?\)$/.exec(text)?.[1];
    if (group === undefined) return named.get(text);
    return (Number(group) <= groups && matcher.group(Number(group))) || '';
  };
}

function patternOf(query: PreparedQuery): RE2JS {
  const re2js = lateLibraries.re2js();
  try {
    const pattern = patterns.get(query) ?? re2js.RE2JS.compile(query.Template.Regexp);
    if (pattern.programSize() > instructionsMax) throw new FieldProblem('Template: Regexp: it is too complex');
    patterns.set(query, pattern);
    return pattern;
  } catch (error) {
    throw error instanceof re2js.RE2JSException ? new FieldProblem(`Template: Regexp: ${error.message}`) : error;
  }
}

function mapTexts(value: unknown, change: (text: string) => string): unknown {
  if (typeof value === 'string') return change(value);
  if (Array.isArray(value)) return value.map((item) => mapTexts(item, change));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, mapTexts(each, change)]));
}
