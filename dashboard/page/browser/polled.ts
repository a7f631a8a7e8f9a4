// Data that a view asks for, for as long as the view exists. Nothing is repeated while the tab is hidden or
// the server is away, and everything is asked for again when that ends.

import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { type Loaded, Loader } from './loaded.ts';
import { isConnected } from './state.ts';

const retryMs = 5_000;
const typingPauseMs = 250;

export interface Polled<T> extends Loaded<T> {
  /** While it is loading: the answer for the path before. Nothing may act on that. */
  readonly earlier?: T | undefined;
  reload(): void;
}

/** Asks again when `version` is another value, and after each period. Without a period, only a failure is repeated. */
export function usePolled<T>(path: string, periodMs?: number, version?: unknown): Polled<T> {
  const loader = useMemo(() => new Loader<T>(), []);
  useEffect(() => () => loader.load(''), [loader]);
  useEffect(() => loader.load(path), [loader, path, version]);
  const state = loader.state.value;
  useReloads(loader, periodMs ?? (state.problem === '' || state.isRefused ? undefined : retryMs));
  return useMemo(() => {
    const loaded = state.path === path ? state : { path, data: undefined, problem: '', earlier: state.data };
    return { ...loaded, reload: () => loader.reload() };
  }, [state, path]);
}

/** Repeats the last question of `loader`. */
export function useReloads(loader: Pick<Loader<unknown>, 'reload'>, periodMs: number | undefined): void {
  const isOn = isConnected.value;
  const wasOff = useRef(false);
  useEffect(() => {
    const ask = (): void => {
      if (!document.hidden) loader.reload();
    };
    if (isOn && wasOff.current) ask();
    wasOff.current = !isOn;
    if (!isOn || periodMs === undefined) return undefined;
    const timer = setInterval(ask, periodMs);
    document.addEventListener('visibilitychange', ask);
    return () => {
      clearInterval(timer);
      document.removeEventListener('visibilitychange', ask);
    };
  }, [loader, periodMs, isOn]);
}

/** What was typed up to the last pause, so that not every letter starts a search. */
export function useSettled(typed: string): string {
  const [settled, setSettled] = useState(typed);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(typed), typingPauseMs);
    return () => clearTimeout(timer);
  }, [typed]);
  return settled;
}
