// Data that a view asks for again and again, for as long as the view exists and the tab is visible.

import { useEffect, useMemo } from 'preact/hooks';
import { type Loaded, Loader } from './loaded.ts';

/** The answer for an earlier `path` stays until the next one has arrived. */
export function usePolled<T>(path: string, periodMs: number): Loaded<T> {
  const loader = useMemo(() => new Loader<T>(), []);
  useEffect(() => () => loader.load(''), [loader]);
  useEffect(() => loader.load(path), [loader, path]);
  useReloads(loader, periodMs);
  return loader.state.value;
}

/** Repeats the last question of `loader`. */
export function useReloads(loader: Pick<Loader<unknown>, 'reload'>, periodMs: number): void {
  useEffect(() => {
    const ask = (): void => {
      if (!document.hidden) loader.reload();
    };
    const timer = setInterval(ask, periodMs);
    document.addEventListener('visibilitychange', ask);
    return () => {
      clearInterval(timer);
      document.removeEventListener('visibilitychange', ask);
    };
  }, [loader, periodMs]);
}
