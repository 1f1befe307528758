/** How the API server of the store is reached: by the pod's service account, or by a kubeconfig. */
import { dirname, join, resolve } from 'node:path';
import { parse } from 'yaml';
import { IchorError } from '../../base/errors.ts';
import { describeFileError } from '../../base/file-trouble.ts';
import { fieldsOf, listField, textField, type Fields } from '../../base/record.ts';
import { readTextFile } from '../../base/text-file.ts';
import type { KubernetesCredentials, KubernetesTarget } from '../../kubernetes/port.ts';

export interface StoreAccess {
  readonly target: KubernetesTarget;
  readonly credentials: KubernetesCredentials;
}

type Env = Readonly<Record<string, string | undefined>>;

const ACCOUNT_FOLDER = '/var/run/secrets/kubernetes.io/serviceaccount';
const HINT =
  'In a pod, mount the token of its service account. Elsewhere, specify a kubeconfig in ICHOR_STORE_KUBECONFIG.';

/** Ignores `$KUBECONFIG`: its context changes with the user's work, and a lock taken in the wrong store protects nothing. */
export function readAccess(env: Env, cwd: string): StoreAccess {
  const kubeconfig = textField(env, 'ICHOR_STORE_KUBECONFIG');
  if (kubeconfig !== undefined)
    return readKubeconfigAccess(resolve(cwd, kubeconfig), textField(env, 'ICHOR_STORE_CONTEXT'));

  const host = textField(env, 'KUBERNETES_SERVICE_HOST');
  if (host === undefined)
    throw new IchorError('invalid-input', 'the store is in Kubernetes, but no API server is known', { hint: HINT });

  const folder = resolve(cwd, textField(env, 'ICHOR_STORE_ACCOUNT') ?? ACCOUNT_FOLDER);
  const credentials = { caPem: read(join(folder, 'ca.crt')), certPem: '', keyPem: '' };

  return {
    target: { host, port: Number(textField(env, 'KUBERNETES_SERVICE_PORT') ?? 443) },
    credentials: withTokenFile(credentials, join(folder, 'token')),
  };
}

/** The kubelet replaces the token before it expires, so it is read for every request. */
function withTokenFile(credentials: KubernetesCredentials, path: string): KubernetesCredentials {
  return {
    ...credentials,
    get headers() {
      return { authorization: `Bearer ${read(path).trim()}` };
    },
  };
}

function readKubeconfigAccess(path: string, wanted: string | undefined): StoreAccess {
  const refuse = (
    why: string,
    hint = 'Correct the kubeconfig, or specify another one in ICHOR_STORE_KUBECONFIG.',
  ): never => {
    throw new IchorError('invalid-input', `the kubeconfig ${path} cannot be used for the store: ${why}`, { hint });
  };
  const config = tryParseYaml(read(path)) ?? refuse('it is not valid YAML');
  const entry = (kind: string, name = ''): Fields => {
    const found = listField(config, `${kind}s`)
      .map(fieldsOf)
      .find((one) => one['name'] === name);
    return fieldsOf((found ?? refuse(`it has no ${kind} "${name}"`))[kind]);
  };
  const context = entry('context', wanted ?? textField(config, 'current-context'));
  const cluster = entry('cluster', textField(context, 'cluster'));
  const user = entry('user', textField(context, 'user'));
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
  };
  const token = textField(user, 'token');
  const tokenFile = fileOf(user, 'tokenFile');
  if (tokenFile !== undefined) return { target, credentials: withTokenFile(credentials, tokenFile) };
  if (token !== undefined)
    return { target, credentials: { ...credentials, headers: { authorization: `Bearer ${token}` } } };

  if (credentials.certPem === '')
    refuse(
      'its user has no certificate and no token',
      'Ichor does not run credential plugins. Create a token with `kubectl create token`.',
    );

  return { target, credentials };
}

/** Discards the parser's error, which could quote private keys. */
function tryParseYaml(text: string): Fields | undefined {
  try {
    return fieldsOf(parse(text, { logLevel: 'error' }));
  } catch {
    return undefined;
  }
}

function read(path: string): string {
  try {
    return readTextFile(path, path);
  } catch (cause) {
    throw new IchorError(
      'secret-unavailable',
      `the store cannot be used: ${path} cannot be read: ${describeFileError(cause)}`,
      {
        hint: HINT,
        cause,
      },
    );
  }
}
