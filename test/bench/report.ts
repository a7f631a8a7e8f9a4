// Collects samples by line and product, and prints them as a table: median, half the range, ratio
// to the peer, the load generator's limit if it was measured, and the goal if there is one.

import { type Goals, judged } from './goals.ts';
import { halfRange, median } from './statistics.ts';
import type { Unit } from './suite.ts';

export interface Line {
  readonly title: string;
  readonly unit: Unit;
  /** By product. */
  readonly samples: Map<string, number[]>;
}

export class Report {
  readonly #lines: Line[] = [];
  readonly #goals: Goals;
  readonly peer: string;

  /** `peer`: the product with which Rollcall is compared. */
  constructor(goals: Goals = {}, peer = 'etcd') {
    this.#goals = goals;
    this.peer = peer;
  }

  /** Titles that have a goal, but no line. */
  get unmeasured(): string[] {
    return Object.keys(this.#goals).filter((title) => !this.#lines.some((line) => line.title === title));
  }

  line(title: string): Line | undefined {
    return this.#lines.find((candidate) => candidate.title === title);
  }

  add(product: string, title: string, unit: Unit, value: number): void {
    if (!Number.isFinite(value)) throw new Error(`${title}: ${value} is no figure`);
    let line = this.line(title);
    if (line === undefined) {
      line = { title, unit, samples: new Map() };
      this.#lines.push(line);
    }
    const samples = line.samples.get(product) ?? [];
    line.samples.set(product, [...samples, value]);
  }

  /** One row per line; columns of products without any sample are omitted. */
  table(heading: string, products: readonly string[]): string {
    const present = products.filter((name) => this.#lines.some(({ samples }) => samples.has(name)));
    const compared = present.includes('rollcall') && present.includes(this.peer);
    const rows = this.#lines.map((line) => {
      const cells = [line.title, ...present.map((name) => cell(line, name))];
      return [...cells, ...(compared ? [ratio(line, this.peer)] : []), this.#goal(line)];
    });
    return columns([[heading, ...present, ...(compared ? [`rollcall/${this.peer}`] : []), 'goal'], ...rows]);
  }

  #goal({ title, unit, samples }: Line): string {
    const goal = this.#goals[title];
    const [ours, theirs] = ['rollcall', this.peer].map((name) => samples.get(name)).map((own) => own && median(own));
    return goal === undefined ? '' : judged(goal, unit.name, ours, theirs);
  }
}

function cell({ unit, samples }: Line, product: string): string {
  const own = samples.get(product);
  if (own === undefined) return '-';
  const spread = own.length === 1 ? '' : ` ± ${halfRange(own).toFixed(unit.digits)}`;
  return `${median(own).toFixed(unit.digits)}${spread} ${unit.name}`;
}

/** There is no ratio for figures that may be zero or less, such as growth. */
function ratio({ unit, samples }: Line, peer: string): string {
  const [ours, theirs] = [samples.get('rollcall'), samples.get(peer)];
  if (unit.of === 'generator' || ours === undefined || theirs === undefined || median(theirs) <= 0) return '-';
  return `${(median(ours) / median(theirs)).toFixed(2)} ×`;
}

/** The first and the last column are text, the others are figures. */
export function columns(table: readonly (readonly string[])[]): string {
  const widths = table[0]!.map((_, column) => Math.max(...table.map((row) => row[column]!.length)));
  const isText = (column: number): boolean => column === 0 || column === widths.length - 1;
  const pad = (text: string, column: number): string =>
    isText(column) ? text.padEnd(widths[column]!) : text.padStart(widths[column]!);
  return table.map((row) => row.map(pad).join('  ').trimEnd()).join('\n');
}
