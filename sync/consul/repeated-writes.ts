// Notices writes to Consul that are needed again although they have worked: somebody undoes them, or
// Consul stores something else than it was sent. Such writes are slowed down, and reported. Pure.

import { nameMark, quoted } from '../../registry/records/names/dns-label.ts';
import type { ExportWrite } from './exports.ts';

/** Longer than the period in which Consul's agents and its leader tidy the catalog. */
const memoryMs = 150_000;
/** A restore of Consul, or an operator, undoes a write once or twice. */
const harmlessRepeats = 2;
const pauses = { minMs: 100, maxMs: 10_000 } as const;

interface Written {
  readonly mark: string;
  readonly repeats: number;
  readonly atMs: number;
}

export class RepeatedWrites {
  /** The last write of each target, the oldest first. */
  readonly #written = new Map<string, Written>();
  /** By subject. */
  readonly #problems = new Map<string, { readonly text: string; readonly atMs: number }>();

  problemOf(subject: string): string | undefined {
    return this.#problems.get(subject)?.text;
  }

  /** How long this write should still wait. */
  pauseMs(write: ExportWrite, nowMs: number): number {
    const last = this.#same(write);
    if (last === undefined) return 0;
    return Math.max(0, last.atMs + Math.min(pauses.maxMs, pauses.minMs * 2 ** last.repeats) - nowMs);
  }

  worked(subject: string, write: ExportWrite, atMs: number): void {
    const { id, node } = write.target;
    const repeats = (this.#same(write)?.repeats ?? -1) + 1;
    // A node that has had a service again may be removed again.
    for (const target of [{ node }, write.target]) this.#written.delete(nameOf(target));
    this.#written.set(nameOf(write.target), { mark: markOf(write), repeats, atMs });
    if (repeats <= harmlessRepeats) return;
    const what = `${id === undefined ? '' : `${quoted(id)} on `}the node ${quoted(node)}`;
    const text = `the bridge has to write ${what} again and again; something undoes that, such as the bridge of a restored copy of this cluster`;
    this.#problems.set(subject, { text, atMs });
  }

  /** Returns the subjects whose problem has ended. */
  sweep(nowMs: number): readonly string[] {
    for (const [name, { atMs }] of this.#written) {
      if (atMs + memoryMs > nowMs) break;
      this.#written.delete(name);
    }
    const ended = [...this.#problems].flatMap(([subject, { atMs }]) => (atMs + memoryMs > nowMs ? [] : subject));
    for (const subject of ended) this.#problems.delete(subject);
    return ended;
  }

  #same(write: ExportWrite): Written | undefined {
    const last = this.#written.get(nameOf(write.target));
    return last?.mark === markOf(write) ? last : undefined;
  }
}

function nameOf({ id = '', node }: ExportWrite['target']): string {
  return `${node}\0${id}`.toLowerCase();
}

function markOf({ body }: ExportWrite): string {
  return nameMark(JSON.stringify(body));
}
