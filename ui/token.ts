/**
 * The token of this tab. It comes in the fragment of the printed link, which a browser sends to nobody, and leaves the address bar at once. It is no
 * cookie, because every other port of the same host would get that.
 */
const KEY = 'ichor-token';
/** A link that is opened in a new tab asks the other tabs of this origin. */
const tabs = new BroadcastChannel(KEY);
const listeners = new Set<() => void>();

export function token(): string | undefined {
  return sessionStorage.getItem(KEY) ?? undefined;
}

export function setToken(value: string | undefined): void {
  if (value === undefined) sessionStorage.removeItem(KEY);
  else sessionStorage.setItem(KEY, value);
  for (const listener of listeners) listener();
}

export function onToken(listener: () => void): () => void {
  listeners.add(listener);
  return () => void listeners.delete(listener);
}

/** From a link or a pasted token. */
export function tokenIn(text: string): string {
  return text.trim().replace(/^.*#token=/, '');
}

export function startToken(): void {
  const take = (): void => {
    const { hash } = location;
    if (!hash.startsWith('#token=')) return;
    history.replaceState(null, '', '#/');
    setToken(tokenIn(hash));
  };
  take();
  addEventListener('hashchange', take);
  tabs.addEventListener('message', ({ data }: MessageEvent<string | null>) => {
    const own = token();
    if (data === null && own !== undefined) tabs.postMessage(own);
    else if (data !== null && own === undefined) setToken(data);
  });
  if (token() === undefined) tabs.postMessage(null);
}
