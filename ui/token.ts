/**
 * This tab's token. It arrives in the fragment of the printed link, since browsers never send fragments, and is removed from the address bar
 * at once. It is not stored in a cookie, because browsers send cookies to every port of the same host.
 */
const KEY = 'ichor-token';
/** Lets a newly opened tab request the token from other tabs of this origin. */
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

/** Extracts the token from a pasted link. Also accepts a bare token. */
export function tokenIn(text: string): string {
  return text.trim().replace(/^.*#token=/, '');
}

export function initToken(): void {
  const readTokenFromUrl = (): void => {
    const { hash } = location;
    if (!hash.startsWith('#token=')) return;
    history.replaceState(null, '', '#/');
    setToken(tokenIn(hash));
  };
  readTokenFromUrl();
  addEventListener('hashchange', readTokenFromUrl);
  tabs.addEventListener('message', ({ data }: MessageEvent<string | null>) => {
    const own = token();
    if (data === null && own !== undefined) tabs.postMessage(own);
    else if (data !== null && own === undefined) setToken(data);
  });
  if (token() === undefined) tabs.postMessage(null);
}
