// A table of who may do what, in Markdown. A row appears once if all its variants (transports,
// listeners) have the same results, and otherwise once for each result. Calls and routes with the
// same rights share a line.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import type { Declaration } from '../../common/runtime/route-declaration.ts';

export const page = join(import.meta.dirname, '..', '..', 'docs', 'reference', 'access.md');

/** Each table must stand between `<!-- NAME -->` and `<!-- end -->`. */
export function checkPage(t: ExecutionContext, tables: Readonly<Record<string, string>>): void {
  const current = readFileSync(page, 'utf8');
  const wanted = Object.entries(tables).reduce((text, [name, table]) => {
    const start = `<!-- ${name} -->\n`;
    const from = text.indexOf(start);
    const to = text.indexOf('<!-- end -->', from);
    if (from < 0 || to < 0) throw new Error(`no place for the table ${name}`);
    return `${text.slice(0, from)}${start}\n${table}\n${text.slice(to)}`;
  }, current);
  const isWriting = process.env.ROLLCALL_WRITE_ACCESS !== undefined;
  if (isWriting) writeFileSync(page, wanted);
  t.is(isWriting ? wanted : current, wanted, 'if this is right, run this file with ROLLCALL_WRITE_ACCESS=1');
}

/** Routes share a row if they have the same method, right and ports. The largest parts of the API have rows of their own. */
export function declarationTable(ports: Readonly<Record<string, readonly Declaration[]>>): string {
  const routes = new Map<string, string[]>();
  for (const [port, declarations] of Object.entries(ports)) {
    for (const { method, path, right } of declarations) {
      const route = `${path} ${method === 'ALL' ? 'any' : method} ${right}`;
      routes.set(route, [...(routes.get(route) ?? []), port]);
    }
  }
  const rows = new Map<string, { readonly paths: string[]; readonly rights: string }>();
  for (const route of [...routes.keys()].sort()) {
    const [path, method, right] = route.split(' ') as [string, string, string];
    const rights = `${method} | ${right} | ${routes.get(route)!.join(', ')}`;
    const key = `${/^\/v1\/(acl|agent|catalog|health)\//.exec(path)?.[0] ?? ''} ${rights}`;
    rows.set(key, { paths: [...(rows.get(key)?.paths ?? []), `\`${path}\``], rights });
  }
  const lines = [...rows.values()].map(({ paths, rights }) => `${paths.join(', ')} | ${rights}`);
  return ['paths | method | permission | ports', '--- | --- | --- | ---', ...lines]
    .map((line) => `| ${line} |\n`)
    .join('');
}

export interface ListedRoute {
  readonly path: string;
  readonly method: string;
  readonly right: string;
  readonly ports: readonly string[];
}

/** The routes in the tables that `declarationTable` has written to the page. */
export function listedRoutes(): ListedRoute[] {
  const rows = readFileSync(page, 'utf8').matchAll(/^\| `(\/[^|]*)` \| (\w+) \| (\w+) \| ([^|]+) \|$/gm);
  return [...rows].flatMap(([, paths, method, right, ports]) =>
    paths!.split('`, `').map((path) => ({ path, method: method!, right: right!, ports: ports!.split(', ') })),
  );
}

interface Place {
  readonly row: string;
  readonly variant: string;
}

export class MarkdownTable {
  readonly #title: string;
  readonly #columns: readonly string[];
  readonly #rows = new Map<string, Map<string, Map<string, boolean>>>();

  constructor(title: string, columns: readonly string[]) {
    this.#title = title;
    this.#columns = columns;
  }

  set({ row, variant }: Place, column: string, isPermitted: boolean): void {
    const variants = this.#rows.get(row) ?? new Map<string, Map<string, boolean>>();
    this.#rows.set(row, variants);
    const cells = variants.get(variant) ?? new Map<string, boolean>();
    variants.set(variant, cells);
    cells.set(column, isPermitted);
  }

  text(): string {
    const rows = new Map<string, { readonly names: readonly string[]; readonly result: string }>();
    for (const [row, variants] of this.#rows) {
      const byResult = new Map<string, string[]>();
      for (const [variant, cells] of variants) {
        const result = this.#columns.map((column) => (cells.get(column) === true ? 'yes' : '–')).join(' | ');
        byResult.set(result, [...(byResult.get(result) ?? []), variant]);
      }
      for (const [result, names] of byResult) {
        const name = byResult.size === 1 ? row : `${row} (${names.join('; ')})`;
        // A name with a comma of its own would be hard to read in a list.
        const key = name.includes(',') ? `${name} ${result}` : result;
        rows.set(key, { names: [...(rows.get(key)?.names ?? []), name], result });
      }
    }
    const lines = [
      [this.#title, ...this.#columns],
      ['---', ...this.#columns.map(() => '---')],
      ...[...rows.values()].map(({ names, result }) => [names.join(', '), result]),
    ];
    return lines.map((cells) => `| ${cells.join(' | ')} |\n`).join('');
  }
}
