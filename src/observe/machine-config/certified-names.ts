/** The names by which clients can reach a node, according to its config: the certificate names, the endpoint and the VIPs. */
import { isRecord } from '../../base/record.ts';
import { isNameList } from '../../spec/import/difference-reasons.ts';
import { configValues } from '../../talos/config-values.ts';

export function certifiedNames(config: string): ReadonlySet<string> {
  return new Set((configValues(config) ?? []).flatMap((document) => namesIn(document, '')));
}

function namesIn(value: unknown, path: string): readonly string[] {
  if (Array.isArray(value)) return isNameList(path) ? value.map(String) : value.flatMap((item) => namesIn(item, path));
  if (typeof value === 'string') {
    if (path.endsWith('.vip.ip') || path === 'Layer2VIPConfig.name') return [value];
    const isEndpoint = path === '.cluster.controlPlane.endpoint' || path === 'KubeClusterConfig.endpoint';
    return isEndpoint && URL.canParse(value) ? [new URL(value).hostname.replaceAll(/[[\]]/g, '')] : [];
  }
  if (!isRecord(value)) return [];
  const start = path === '' && typeof value['kind'] === 'string' ? value['kind'] : path;
  return Object.entries(value).flatMap(([key, inner]) => namesIn(inner, `${start}.${key}`));
}
