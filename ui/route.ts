/** The URL fragment selects the page: `#/clusters/home/nodes/cp-1`. The page's data has the same path under `api/`. */
import { useEffect, useState } from 'preact/hooks';

export function pathOf(...parts: readonly string[]): string {
  return parts.map(encodeURIComponent).join('/');
}

export function clusterLink(cluster: string, ...parts: readonly string[]): string {
  return `#/${pathOf('clusters', cluster, ...parts)}`;
}

export function useRoute(): readonly string[] {
  const [hash, setHash] = useState(location.hash);
  useEffect(() => {
    const changed = (): void => setHash(location.hash);
    changed();
    addEventListener('hashchange', changed);
    return () => removeEventListener('hashchange', changed);
  }, []);

  try {
    return hash.split('/').slice(1).filter(Boolean).map(decodeURIComponent);
  } catch {
    return [hash];
  }
}
