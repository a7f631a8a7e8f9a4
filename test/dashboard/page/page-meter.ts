// Measures a page from outside: how long inputs wait, what the main thread does, and the memory
// that is in use.

import { setTimeout as pause } from 'node:timers/promises';
import type { CDPSession, Page } from 'playwright-core';
import { type HeapSummary, summarizeHeap } from './heap-summary.ts';

const heapSamples = 5;
const heapPauseMs = 100;

export interface InputTimes {
  /** From the input until the page's code begins to handle it, in ms. */
  readonly delayMs: number;
  /** From the input until the next frame has been drawn, in ms. */
  readonly paintMs: number;
}

/** Processor time of the main thread since the page was opened, in ms. */
export interface MainThreadTimes {
  readonly all: number;
  readonly script: number;
  readonly layout: number;
  readonly style: number;
}

/**
 * Runs in the page. A message that is sent while a frame begins arrives when it has been drawn. The
 * page reads its updates as text, and each has one line with this beginning.
 */
const listener = `
  globalThis.inputTimes = [];
  globalThis.updateCount = 0;
  const { decode } = TextDecoder.prototype;
  TextDecoder.prototype.decode = function (...options) {
    const text = decode.apply(this, options);
    updateCount += text.split('event: update').length - 1;
    return text;
  };
  addEventListener('keydown', ({ timeStamp }) => {
    const delayMs = performance.now() - timeStamp;
    requestAnimationFrame(() => {
      const { port1, port2 } = new MessageChannel();
      port1.onmessage = () => inputTimes.push({ delayMs, paintMs: performance.now() - timeStamp });
      port2.postMessage(0);
    });
  }, { capture: true });`;

export class PageMeter {
  readonly #page: Page;
  readonly #session: CDPSession;

  private constructor(page: Page, session: CDPSession) {
    this.#page = page;
    this.#session = session;
  }

  static async attach(page: Page): Promise<PageMeter> {
    const session = await page.context().newCDPSession(page);
    // Counts only the time in which the thread has a processor.
    await session.send('Performance.enable', { timeDomain: 'threadTicks' });
    await page.evaluate(listener);
    return new PageMeter(page, session);
  }

  /** The inputs since the last call. */
  async inputTimes(): Promise<readonly InputTimes[]> {
    return this.#page.evaluate('inputTimes.splice(0)');
  }

  /** How many updates the page has received. */
  async updates(): Promise<number> {
    return this.#page.evaluate('updateCount');
  }

  async mainThread(): Promise<MainThreadTimes> {
    const { metrics } = await this.#session.send('Performance.getMetrics');
    const msOf = (name: string): number => 1000 * (metrics.find((metric) => metric.name === name)?.value ?? 0);
    return {
      all: msOf('TaskDuration'),
      script: msOf('ScriptDuration'),
      layout: msOf('LayoutDuration'),
      style: msOf('RecalcStyleDuration'),
    };
  }

  /**
   * What is still in use after a garbage collection, in bytes: the least of a few measurements,
   * because the page may just be working on an update.
   */
  async heapBytes(): Promise<number> {
    let least = Number.POSITIVE_INFINITY;
    for (let sample = 0; sample < heapSamples; sample++) {
      await this.#session.send('HeapProfiler.collectGarbage');
      least = Math.min(least, (await this.#session.send('Runtime.getHeapUsage')).usedSize);
      await pause(heapPauseMs);
    }
    return least;
  }

  /** What is in use, by kind of object. */
  async heapSummary(): Promise<HeapSummary> {
    const chunks: string[] = [];
    const collect = ({ chunk }: { readonly chunk: string }): number => chunks.push(chunk);
    this.#session.on('HeapProfiler.addHeapSnapshotChunk', collect);
    await this.#session.send('HeapProfiler.takeHeapSnapshot');
    this.#session.off('HeapProfiler.addHeapSnapshotChunk', collect);
    return summarizeHeap(chunks.join(''));
  }

  /** Runs `work` and returns where the page's scripts spent their time: `12 ms  merged`. */
  async profile(work: () => Promise<void>): Promise<readonly string[]> {
    await this.#session.send('Profiler.enable');
    await this.#session.send('Profiler.start');
    await work();
    const { profile } = await this.#session.send('Profiler.stop');
    const selfMs = new Map<string, number>();
    const names = new Map(profile.nodes.map(({ id, callFrame }) => [id, callFrame] as const));
    for (const [index, id] of (profile.samples ?? []).entries()) {
      const { functionName, lineNumber, columnNumber } = names.get(id)!;
      const name = `${functionName || '(anonymous)'} ${lineNumber + 1}:${columnNumber + 1}`;
      selfMs.set(name, (selfMs.get(name) ?? 0) + (profile.timeDeltas?.[index] ?? 0) / 1000);
    }
    return [...selfMs]
      .sort(([, a], [, b]) => b - a)
      .slice(0, 40)
      .map(([name, ms]) => `${ms.toFixed(0).padStart(6)} ms  ${name}`);
  }
}
