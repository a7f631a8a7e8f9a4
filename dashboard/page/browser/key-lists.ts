// Adapter: keeps the open levels of the tree, and the results of a search, up to date. One loop reads them again,
// one after the other, and then rests many times as long as that took. So the cost of a tab is limited,
// however much it has open.

import { useEffect, useState } from 'preact/hooks';
import type { KeyEntry, KeyLevel } from '../../keys/folder-messages.ts';
import { askInTime } from './key-requests.ts';
import { problemText, Refused } from './server.ts';
import { isConnected } from './state.ts';

const restMinMs = 2_000;
const restMaxMs = 60_000;
const restFactor = 20;
/** For one reading of a list. A search then has compared 2.5 million names. */
const partsMax = 100;

export interface KeyList {
  /** Absent until the first answer. */
  readonly entries?: readonly KeyEntry[];
  readonly hasMore?: boolean;
  readonly problem?: string;
}

const readers = new Set<() => Promise<void>>();
let wake = (): void => {};
let isDue = false;

/** Ends the rest, for example after a change of this tab. */
export function refreshLists(): void {
  isDue = true;
  wake();
}

async function keepFresh(): Promise<void> {
  for (;;) {
    isDue = false;
    const startMs = performance.now();
    for (const read of [...readers]) if (!document.hidden && isConnected.peek()) await read();
    const restMs = Math.min(restMaxMs, Math.max(restMinMs, restFactor * (performance.now() - startMs)));
    await new Promise<void>((resolve) => {
      wake = resolve;
      setTimeout(resolve, isDue ? 0 : restMs);
    });
  }
}

/** Reads the parts of `path` until it has `wanted` entries. */
export function useKeyList(path: string, wanted: number): KeyList {
  const [list, setList] = useState<KeyList>({});
  useEffect(() => {
    let isEnded = false;
    const read = async (): Promise<void> => {
      const entries: KeyEntry[] = [];
      let after: string | undefined = '';
      try {
        for (let parts = 0; !isEnded && after !== undefined && entries.length < wanted; parts++) {
          if (parts === partsMax)
            return setList({ entries, problem: 'There are more keys. Go to a folder by its name.' });
          const part: KeyLevel = await askInTime(`${path}&after=${after}`);
          entries.push(...part.entries);
          after = part.next;
        }
        if (!isEnded) setList({ entries, hasMore: after !== undefined });
      } catch (error) {
        if (isEnded) return;
        const problem = problemText(error);
        if (!(error instanceof Refused)) setList((known) => ({ entries, ...known, problem }));
        else setList({ problem: /^permission denied/i.test(problem) ? 'You may not list these keys.' : problem });
      }
    };
    void read().then(() => isEnded || readers.add(read));
    return () => {
      isEnded = true;
      readers.delete(read);
    };
  }, [path, wanted]);
  return list;
}

document.addEventListener('visibilitychange', refreshLists);
isConnected.subscribe(refreshLists);
void keepFresh();
