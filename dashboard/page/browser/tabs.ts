// A browser has six HTTP/1.1 connections to a server for all its tabs, and each stream holds one. So only the
// tabs that were used last keep theirs. The others take one update from time to time.

const streamsMax = 3;
const restMs = 15_000;

const channel = new BroadcastChannel('rollcall-tabs');
const own = Math.random();
/** The tabs that were used after this one. */
const newer = new Set<number>();
let wake = (): void => {};

export function joinTabs(): void {
  const use = (): void => {
    newer.clear();
    channel.postMessage([own, true]);
    wake();
  };
  channel.onmessage = ({ data: [tab, isOpen] }: MessageEvent<[number, boolean]>) => {
    newer[isOpen ? 'add' : 'delete'](tab);
    if (mayStream()) wake();
  };
  for (const name of ['focus', 'pageshow', 'pointerdown']) addEventListener(name, use);
  addEventListener('pagehide', () => channel.postMessage([own, false]));
}

export function mayStream(): boolean {
  return newer.size < streamsMax;
}

/** Resolves when this tab should connect again. */
export function rested(): Promise<void> {
  return new Promise((resolve) => {
    wake = resolve;
    setTimeout(resolve, restMs);
  });
}
