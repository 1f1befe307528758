/**
 * The Kubernetes keys in etcd that snapshot readers use. Objects are JSON here, not protobuf as in a real cluster, but Secrets are really
 * encrypted (k8s.io/apiserver pkg/storage/value/encrypt).
 */
import { createCipheriv, createHash } from 'node:crypto';
import { xsalsa20poly1305 } from '@noble/ciphers/salsa.js';
import { secretsKeysIn, type SecretsKey } from '../../talos/secrets-keys.ts';
import type { ConfigFacts } from '../machine/config.ts';
import type { KubernetesCluster } from './kubernetes.ts';
import { extensionCas } from './secret-objects.ts';

export type StoredObject = readonly [key: string, value: Buffer];

/** The kinds that say where data is. They are stored as an API server with the JSON media type stores them. */
const STORED_WHOLE = /^(pods|persistentvolumes|longhorn\.io)\//;

/** Lists the Kubernetes objects as etcd stores them. `facts` is the config of the control plane that serves the database. */
export function storedObjects(kubernetes: KubernetesCluster, facts: ConfigFacts | undefined): readonly StoredObject[] {
  if (facts === undefined || kubernetes.manifestsAppliedAt === undefined) return [];

  const nodes = Object.values(kubernetes.nodes);
  const [, token = 'abcdef'] = /"(?:bootstrapToken|token)":"(\w{6})\./.exec(clusterText(facts)) ?? [];
  const objects: Readonly<Record<string, unknown>> = {
    [`secrets/kube-system/bootstrap-token-${token}`]: {},
    ...Object.fromEntries(nodes.map(({ name }) => [`minions/${name}`, { name }])),
    ...Object.fromEntries(
      nodes
        .filter(({ isControlPlane }) => isControlPlane)
        .map(({ name }) => [
          `pods/kube-system/kube-apiserver-${name}`,
          { metadata: { name: `kube-apiserver-${name}` }, image: facts.images.apiServer },
        ]),
    ),
    ...Object.fromEntries(
      Object.entries(kubernetes.written).map(([key, object]) => [
        toEtcdPath(key),
        STORED_WHOLE.test(toEtcdPath(key)) ? object : object['metadata'],
      ]),
    ),
  };
  const keys = new Map(Object.entries(kubernetes.secretKeys ?? {}).map(([place, key]) => [toEtcdPath(place), key]));
  const stored = Object.entries(objects).map(([path, object]): StoredObject => {
    const plain = Buffer.from(`${STORED_WHOLE.test(path) ? '' : 'k8s\0'}${JSON.stringify(object)}`);
    return [
      `/registry/${path}`,
      path.startsWith('secrets/') ? encrypt(plain, findEncryptionKey(facts, keys.get(path))) : plain,
    ];
  });
  const authority = Buffer.from(`k8s\0${facts.kubernetesCa?.crt ?? ''}`);

  return [
    ...stored,
    ['/registry/configmaps/kube-system/kube-root-ca.crt', authority],
    [
      '/registry/configmaps/kube-system/extension-apiserver-authentication',
      Buffer.from(`k8s\0${extensionCas(kubernetes)}`),
    ],
  ];
}

function clusterText({ documents }: ConfigFacts): string {
  return JSON.stringify(documents.map((document) => document['cluster']));
}

/** Converts `apps/v1 deployments NAMESPACE NAME` to an etcd path, which omits built-in API groups. */
function toEtcdPath(key: string): string {
  const [apiVersion = '', ...parts] = key.split(' ');
  const [group = ''] = apiVersion.split('/');
  const isOwn = !group.includes('.') || group.endsWith('.k8s.io');
  return [...(isOwn ? [] : [group]), ...parts].filter((part) => part !== '').join('/');
}

/** Finds the key that encrypted a Secret (`secretbox:key2:DIGEST`). Defaults to the first key. */
function findEncryptionKey(facts: ConfigFacts, used = ''): SecretsKey | undefined {
  const keys = secretsKeysIn(facts.documents);
  return keys.find(({ provider, name }) => used.startsWith(`${provider}:${name}:`)) ?? keys[0];
}

function encrypt(plain: Buffer, key: SecretsKey | undefined): Buffer {
  if (key?.secret === undefined) return plain;

  const secret = Buffer.from(key.secret, 'base64');
  // Derive the nonce from the content, so that the same state gives the same file.
  const nonce = createHash('sha256').update(plain).digest();
  const prefix = Buffer.from(`k8s:enc:${key.provider}:v1:${key.name}:`);
  if (key.provider === 'secretbox')
    return Buffer.concat([
      prefix,
      nonce.subarray(0, 24),
      xsalsa20poly1305(secret, nonce.subarray(0, 24)).encrypt(plain),
    ]);

  const cipher = createCipheriv(`aes-${secret.length * 8}-cbc`, secret, nonce.subarray(0, 16));
  return Buffer.concat([prefix, nonce.subarray(0, 16), cipher.update(plain), cipher.final()]);
}
