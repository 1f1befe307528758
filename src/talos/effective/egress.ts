/** How a node reaches servers outside the cluster: its proxy, and the CAs that it trusts besides the public ones. */
import { listAt, mapAt, textAt } from './accessors.ts';
import type { ConfigDocuments } from './documents.ts';

export interface Egress {
  /** `https_proxy` and its relatives, spelt as in the config. The URLs may contain a password. */
  readonly proxyVariables: Readonly<Record<string, string>>;
  /** PEM. */
  readonly certificates: readonly string[];
}

/** `host` is the server to reach, with its port if it has one. A registry's CA counts only for that registry. */
export function effectiveEgress({ legacy, one, all }: ConfigDocuments, host: string): Egress {
  const machine = mapAt(legacy, 'machine');
  const variables = Object.entries({ ...mapAt(machine, 'env'), ...mapAt(one('EnvironmentConfig'), 'variables') });
  const proxies = variables.filter(([name]) => /^(?:https?|no)_proxy$/i.test(name));
  const bundleFiles = listAt(machine, 'files').filter((file) => textAt(file, 'path')?.startsWith('/etc/ssl/certs/'));
  const registry = all('RegistryTLSConfig').find((document) => document['name'] === host);
  const certificates = [
    ...all('TrustedRootsConfig').map((document) => textAt(document, 'certificates') ?? ''),
    ...bundleFiles.map((file) => textAt(file, 'content') ?? ''),
    textAt(registry, 'ca') ?? '',
    Buffer.from(textAt(machine, 'registries', 'config', host, 'tls', 'ca') ?? '', 'base64').toString(),
  ];

  return {
    proxyVariables: Object.fromEntries(proxies.map(([name, value]) => [name, String(value)])),
    certificates: certificates.filter((pem) => pem !== ''),
  };
}
