// Which drains are in force. The drain of an instance lasts until it is undone or the instance is
// removed; neither a change of its port nor the stop of its agent or container ends it. That of a node lasts until it is undone, for whatever runs there.

import { noteKey, noteRecords } from '../../../registry/records/journal/change-note.ts';
import type { RegistryChange } from '../../../registry/records/journal/registry-change.ts';
import { leaseRecordKey } from '../../../registry/records/leases/lease-record.ts';
import type { Timeline } from '../timeline.ts';
import type { SimHost } from './host.ts';
import { readMs } from './rules.ts';
import type { StoreView } from './store-view.ts';
import { Fact, type Subject } from './subject.ts';

export class DrainModel {
  readonly #store: StoreView;
  readonly #timeline: Timeline;
  readonly #nodes = new Map<SimHost, Fact>();
  /** A mark up to this revision may be deleted. */
  readonly #ended = new Map<Subject | SimHost, number>();
  /** A mark before this revision must be deleted. */
  readonly #deregistered = new Map<Subject, number>();
  /** When the operator last began a drain. */
  readonly #begunMs = new Map<Subject | SimHost, number>();
  #restoredRevision = 0;

  constructor(store: StoreView, timeline: Timeline) {
    this.#store = store;
    this.#timeline = timeline;
  }

  /** From when on readers must not return it; infinite if they may. */
  dueMs({ drained, host }: Subject): number {
    return Math.min(drained.dueMs, this.#nodes.get(host)?.dueMs ?? drained.dueMs);
  }

  /** Whether an order covers it, confirmed or not. */
  isOrdered(subject: Subject): boolean {
    const { keys } = this.#store;
    const markRevision = keys.get(subject.keys.mark)?.modRevision ?? 0;
    return markRevision > (this.#deregistered.get(subject) ?? 0) || keys.has(subject.keys.nodeMark);
  }

  /** Whether a reader at this revision may have the mark of a new drain that the store's view still lacks. */
  mayBeAhead(subject: Subject, revision: number): boolean {
    const begunMs = Math.max(...[subject, subject.host].map((it) => this.#begunMs.get(it) ?? -readMs));
    return revision > this.#store.revision && this.#timeline.nowMs < begunMs + readMs;
  }

  begun(subjects: readonly Subject[], node?: SimHost): void {
    for (const each of node === undefined ? subjects : [node]) this.#begunMs.set(each, this.#timeline.nowMs);
  }

  /** The readers have confirmed the marks of this revision. */
  confirmed(revision: number, subjects: readonly Subject[], node?: SimHost): void {
    const { nowMs } = this.#timeline;
    const isInForce = (what: Subject | SimHost) =>
      revision > Math.max(this.#restoredRevision, this.#ended.get(what) ?? 0);
    for (const { drained } of subjects.filter(isInForce)) drained.makeDue(nowMs);
    if (node === undefined || !isInForce(node)) return;
    if (!this.#nodes.has(node)) this.#nodes.set(node, new Fact());
    // The command does not wait for a reader that follows none of the node's services.
    this.#nodes.get(node)!.makeDue(nowMs + readMs);
  }

  /** The operator is about to delete the marks that exist now. */
  undone(subjects: readonly Subject[], node?: SimHost): void {
    for (const subject of subjects) {
      this.#ended.set(subject, this.#store.revision);
      subject.drained.set(false, 0);
    }
    if (node === undefined) return;
    this.#ended.set(node, this.#store.revision);
    this.#nodes.delete(node);
  }

  /** An agent that gives an instance another port keeps it drained. */
  registered(subject: Subject, all: readonly Subject[]): void {
    const leaseOf = ({ keys }: Subject) => this.#store.keys.get(keys.instance)?.lease;
    const formers = all.filter(
      (it) => it !== subject && it.offer === subject.offer && leaseOf(it) === leaseOf(subject),
    );
    if (formers.length === 1) subject.drained.makeDue(formers[0]!.drained.dueMs);
  }

  deregistered(subject: Subject, { before, revision }: RegistryChange): void {
    const { keys } = this.#store;
    const note = keys.get(noteKey(subject.host.name));
    const isAbsence =
      note?.modRevision === revision
        ? noteRecords.parse(note.value)?.keepsDrain
        : !keys.has(leaseRecordKey(subject.host.name, before!.lease));
    if (isAbsence) return;
    this.undone([subject]);
    this.#deregistered.set(subject, this.#store.revision);
  }

  /** The keeper can no longer learn of the deregistrations that it has not dealt with. */
  compacted(): void {
    for (const [subject, revision] of this.#deregistered) {
      if (revision > this.#store.progress) this.#deregistered.delete(subject);
    }
  }

  /** A backup has the marks of its time. */
  restored(subjects: readonly Subject[]): void {
    this.undone(subjects);
    this.#nodes.clear();
    this.#deregistered.clear();
    this.#restoredRevision = this.#store.revision;
  }
}
