/** Reads the server and the credentials of one context of a kubeconfig. It never runs a credential plugin. */
import { dirname, resolve } from 'node:path';
import { parse } from 'yaml';
import { fieldsOf, listField, textField, type Fields } from '../base/record.ts';
import type { KubernetesCredentials, KubernetesTarget } from './port.ts';

export interface ApiAccess {
  readonly target: KubernetesTarget;
  readonly credentials: KubernetesCredentials;
}

/** The caller words the errors, since it knows what the kubeconfig is for. */
export interface KubeconfigSource {
  readonly path: string;
  /** Default: the current context. */
  readonly context?: string;
  read(path: string): string;
  refuse(why: string, hint?: string): never;
}

/** The kubelet replaces a token before it expires, so its file is read for every request. */
export function withTokenFile(credentials: KubernetesCredentials, readToken: () => string): KubernetesCredentials {
  return {
    ...credentials,
    get headers() {
      return { authorization: `Bearer ${readToken().trim()}` };
    },
  };
}

export function readKubeconfigAccess(
  source: KubeconfigSource,
  marks: Pick<KubernetesCredentials, 'isLimited'> = {},
): ApiAccess {
  const { path, read, refuse } = source;
  const { cluster, user } = chosenEntries(source);
  const fileOf = (fields: Fields, key: string): string | undefined => {
    const named = textField(fields, key);
    return named === undefined ? undefined : resolve(dirname(path), named);
  };
  const pem = (fields: Fields, key: string): string => {
    const file = fileOf(fields, key);
    return file === undefined ? Buffer.from(textField(fields, `${key}-data`) ?? '', 'base64').toString() : read(file);
  };

  const server = textField(cluster, 'server') ?? '';
  if (!/^https:\/\/[^/@]+\/?$/.test(server) || !URL.canParse(server)) refuse('its server is not https://HOST[:PORT]');
  const { hostname, port } = new URL(server);
  const target = { host: hostname.replaceAll(/^\[|\]$/g, ''), port: Number(port || 443) };

  const credentials = {
    caPem: pem(cluster, 'certificate-authority') || refuse('it has no certificate authority'),
    certPem: pem(user, 'client-certificate'),
    keyPem: pem(user, 'client-key'),
    ...marks,
  };
  const token = textField(user, 'token');
  const tokenFile = fileOf(user, 'tokenFile');
  if (tokenFile !== undefined) return { target, credentials: withTokenFile(credentials, () => read(tokenFile)) };
  if (token !== undefined)
    return { target, credentials: { ...credentials, headers: { authorization: `Bearer ${token.trim()}` } } };

  if (credentials.certPem === '')
    refuse(
      `its user has no certificate and no token${'exec' in user || 'auth-provider' in user ? ', only a credential plugin' : ''}`,
      'Ichor does not run credential plugins. Create a token with `kubectl create token`.',
    );

  if (credentials.keyPem === '') refuse('its client certificate has no key');

  return { target, credentials };
}

function chosenEntries({ path, context: wanted, read, refuse }: KubeconfigSource): Record<'cluster' | 'user', Fields> {
  const config = tryParseYaml(read(path)) ?? refuse('it is not valid YAML');
  const entry = (kind: string, name = ''): Fields => {
    const found = listField(config, `${kind}s`)
      .map(fieldsOf)
      .find((one) => one['name'] === name);
    return fieldsOf((found ?? refuse(`it has no ${kind} "${name}"`))[kind]);
  };
  const context = entry('context', wanted ?? textField(config, 'current-context'));

  return { cluster: entry('cluster', textField(context, 'cluster')), user: entry('user', textField(context, 'user')) };
}

/** Discards the parser's error, which could quote private keys. */
function tryParseYaml(text: string): Fields | undefined {
  try {
    return fieldsOf(parse(text, { logLevel: 'error' }));
  } catch {
    return undefined;
  }
}
