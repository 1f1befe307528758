/** Keeps an API response up to date by polling while the tab is visible. If nothing has changed, the server sends no body. */
import { useEffect, useState } from 'preact/hooks';
import type { Note } from '../src/server/ui/model.ts';
import { setToken, token } from './token.ts';

export interface Live<T> {
  /** The last successful response. It stays available while `problem` is set. */
  readonly data?: T | undefined;
  readonly problem?: Note | undefined;
  readonly isOffline?: boolean;
}

const OFFLINE: Note = { tone: 'bad', text: 'Ichor is unreachable.', hint: 'This page reconnects automatically.' };
let serverTime = Date.now();

/** The server's time at its last response. The local clock is not used: a simulation runs faster, and a phone's clock may be wrong. */
export function now(): number {
  return serverTime;
}

export function useLive<T>(path: string, everyMs = 2_000): Live<T> {
  const [state, setState] = useState<Live<T> & { readonly path?: string }>({});
  useEffect(() => {
    const stop = new AbortController();
    void follow<T>(path, everyMs, stop.signal, (live) => setState({ ...live, path }));
    return () => stop.abort();
  }, [path, everyMs]);

  return state.path === path ? state : {};
}

async function follow<T>(path: string, ms: number, signal: AbortSignal, show: (live: Live<T>) => void): Promise<void> {
  let data: T | undefined;
  let tag = '';

  while (!signal.aborted) {
    let live: Live<T>;
    try {
      const headers = { authorization: `Bearer ${token()}`, ...(tag !== '' && { 'if-none-match': tag }) };
      const response = await fetch(`api/${path}`, { headers, signal, cache: 'no-store' });
      if (response.status === 401) return setToken(undefined);
      serverTime = Number(response.headers.get('ichor-time') ?? serverTime);
      if (response.ok) [data, tag] = [await response.json(), response.headers.get('etag') ?? ''];
      live = response.ok || response.status === 304 ? { data } : { data, problem: await response.json() };
    } catch {
      live = { data, problem: OFFLINE, isOffline: true };
    }

    if (signal.aborted) return;

    show(live);
    await pause(live.problem === undefined ? ms : Math.min(ms, 5_000), signal);
  }
}

async function pause(ms: number, signal: AbortSignal): Promise<void> {
  await new Promise((resolve) => setTimeout(resolve, ms));
  if (document.hidden)
    await new Promise((resolve) => document.addEventListener('visibilitychange', resolve, { once: true, signal }));
}
