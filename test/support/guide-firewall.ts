/** The firewall of the guide, so that tests run what readers copy. */
import { readFileSync } from 'node:fs';

/** Its `patches` as YAML, for nodes in this subnet. */
export function guideFirewall(subnet: string): string {
  const guide = readFileSync(new URL('../../docs/guide/config-changes.md', import.meta.url), 'utf8');
  const example = /## Turn on the firewall\n.*?```yaml\n(.*?)```/s.exec(guide)?.[1];
  if (example === undefined) throw new Error('docs/guide/config-changes.md has no example of a firewall');
  return example.replaceAll('10.0.4.0/24', subnet);
}
