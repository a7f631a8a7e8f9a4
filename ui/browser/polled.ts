// Data that a view asks for again and again, for as long as the view exists and the tab is visible.

import { useEffect, useMemo } from 'preact/hooks';
import { type Loaded, Loader } from './loaded.ts';

/** The answer for an earlier `path` stays until the next one has arrived. */
export function usePolled<T>(path: string, periodMs: number): Loaded<T> {
  const loader = useMemo(() => new Loader<T>(), []);
  useEffect(() => () => loader.load(''), [loader]);
  useEffect(() => {
    const ask = (): void => {
      if (!document.hidden) loader.load(path);
    };
    ask();
    const timer = setInterval(ask, periodMs);
    document.addEventListener('visibilitychange', ask);
    return () => {
      clearInterval(timer);
      document.removeEventListener('visibilitychange', ask);
    };
  }, [loader, path, periodMs]);
  return loader.state.value;
}
