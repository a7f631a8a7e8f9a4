// A table of who may do what, in Markdown. A row appears once if all its variants (transports,
// listeners) have the same results, and otherwise once for each result.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import type { Declaration } from '../../common/runtime/route-declaration.ts';

export const page = join(import.meta.dirname, '..', '..', '..', 'docs', 'access.md');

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

/** One row for each route, with all the ports that have it. */
export function declarationTable(ports: Readonly<Record<string, readonly Declaration[]>>): string {
  const rows = new Map<string, string[]>();
  for (const [port, declarations] of Object.entries(ports)) {
    for (const { method, path, right } of declarations) {
      const row = `\`${path}\` | ${method === 'ALL' ? 'any' : method} | ${right}`;
      rows.set(row, [...(rows.get(row) ?? []), port]);
    }
  }
  const lines = [...rows].map(([row, names]) => `${row} | ${names.join(', ')}`).sort();
  return ['path | method | right | ports', '--- | --- | --- | ---', ...lines].map((line) => `| ${line} |\n`).join('');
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
    const lines = [
      [this.#title, ...this.#columns],
      ['---', ...this.#columns.map(() => '---')],
    ];
    for (const [row, variants] of this.#rows) {
      const byResult = new Map<string, string[]>();
      for (const [variant, cells] of variants) {
        const result = this.#columns.map((column) => (cells.get(column) === true ? 'yes' : '–')).join(' | ');
        byResult.set(result, [...(byResult.get(result) ?? []), variant]);
      }
      for (const [result, names] of byResult) {
        lines.push([byResult.size === 1 ? row : `${row} (${names.join('; ')})`, result]);
      }
    }
    return lines.map((cells) => `| ${cells.join(' | ')} |\n`).join('');
  }
}
