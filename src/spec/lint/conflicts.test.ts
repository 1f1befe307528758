/** Settings that are valid separately, but cannot work together. */
import { expect, test } from 'vitest';
import { lint, rules, type Edit } from '../../../test/support/linted.ts';

const talos = (version: string): Edit => ['v1.13.9', version];
const top = (line: string): Edit => ['nodes:\n', `${line}\nnodes:\n`];
const on = (node: string, fields: string): Edit => [`${node}: { `, `${node}: { ${fields}, `];
const document = (kind: string, fields: string): string => `{ apiVersion: v1alpha1, kind: ${kind}, ${fields} }`;

async function found(rule: string, ...edits: readonly Edit[]): Promise<readonly string[]> {
  const findings = await lint(...edits);
  expect(findings.filter((one) => one.rule === rule && one.where === undefined)).toEqual([]);
  return rules(findings).flatMap((text) => (text.endsWith(` ${rule}`) ? (text.split(' ')[0] ?? []) : []));
}

test.each([
  ['v1.13.9', 'extraArgs: { experimental-compaction-batch-limit: "9" }', []],
  ['v1.14.1', 'extraArgs: { experimental-compaction-batch-limit: "9" }', ['error']],
  ['v1.14.1', 'extraArgs: { compaction-batch-limit: "9", listen-metrics-urls: "http://0.0.0.0:2381" }', []],
  ['v1.14.1', 'image: registry.k8s.io/etcd:v3.6.12, extraArgs: { experimental-memory-mlock: "true" }', []],
  ['v1.13.9', 'extraArgs: { enable-v2: "true" }', ['error']],
  ['v1.13.9', 'extraArgs: { cipher-suites: a }', []],
  ['v1.14.1', 'extraArgs: { cipher-suites: a }', ['error']],
  ['v1.13.9', 'extraArgs: { watch-progress-notify-interval: 9s }', ['error']],
  ['v1.13.9', 'extraArgs: { listen-client-urls: a }', ['error']],
  ['v1.13.9', 'extraArgs: { --log-level: warn }', ['error']],
  ['v1.14.1', 'extraArgs: { feature-gates: A=true }', ['warning']],
  ['v1.14.1', 'image: gcr.io/etcd-development/etcd:v3.5.21', ['error']],
  ['v1.13.9', 'image: registry.k8s.io/etcd:v3.7.1', ['error']],
  ['v1.14.1', 'image: registry.example/etcd:own, extraArgs: { experimental-memory-mlock: "true" }', []],
])('etcd on %s with %s', async (version, fields, expected) => {
  const patch = on('cp-1', `patches: [{ cluster: { etcd: { ${fields} } } }]`);

  expect(await found('etcd-argument', talos(version), patch)).toEqual(expected);
});

const authorizer = (name: string): string => document('KubeAuthorizerConfig', `name: ${name}, $patch: delete`);

test.each([
  ['v1.14.0', [document('KubeAuthenticationConfig', '$patch: delete')], ['error']],
  ['v1.14.1', [document('KubeAuthenticationConfig', '$patch: delete')], ['warning']],
  ['v1.14.0', [authorizer('node'), authorizer('rbac')], ['error']],
  ['v1.14.0', [authorizer('rbac')], ['warning']],
  ['v1.14.0', ['{ cluster: { apiServer: { extraArgs: { v: "2" } } } }'], []],
  ['v1.13.9', [], []],
])('the API server on %s with %j', async (version, patches, expected) => {
  expect(await found('api-server-access', talos(version), on('cp-1', `patches: [${patches.join(', ')}]`))).toEqual(
    expected,
  );
});

const keys = (...kinds: readonly string[]): string =>
  `{ provider: luks2, keys: [${kinds.map((kind, slot) => `{ slot: ${slot}, ${kind} }`).join(', ')}] }`;
const state = (...kinds: readonly string[]): string =>
  `patches: [${document('VolumeConfig', `name: STATE, encryption: ${keys(...kinds)}`)}]`;
const TPM = 'tpm: {}';
const NODE_ID = 'nodeID: {}';
const KMS = 'kms: { endpoint: "https://kms.example:4443" }';
const SECURE = 'image: { secureboot: true }';
const MADE =
  'proxmox: { url: "https://pve.example:8006", token: { env: T }, node: a, vmid: 301, memory: 8GiB, disk: 64GiB }';

test.each([
  [state(TPM), ['error']],
  [`patches: [{ machine: { systemDiskEncryption: { ephemeral: ${keys(TPM)} } } }]`, ['error']],
  [state(TPM, NODE_ID), ['warning']],
  [`${SECURE}, ${state(TPM)}`, []],
  [`${SECURE}, ${MADE}, ${state(TPM)}`, ['warning']],
  [`${MADE}, ${state(NODE_ID)}`, []],
  [`uuid: 03000200-0400-0500-0006-000700080009, ${state(NODE_ID)}`, ['error']],
  [`uuid: 4c4c4544-0039-3010-8048-b7c04f384432, ${state(NODE_ID)}`, []],
  [state(KMS), ['warning']],
  [state(KMS, NODE_ID), []],
])('disk keys: %s', async (fields, expected) => {
  expect(await found('disk-key', on('w-1', fields))).toEqual(expected);
});

test.each([
  [`${SECURE}, ${state(TPM)}`, ['notice']],
  [`${SECURE}, ${state('tpm: { options: { pcrs: [7] } }')}`, ['notice']],
  [
    `${SECURE}, patches: [{ machine: { systemDiskEncryption: { state: ${keys(TPM)}, ephemeral: ${keys(TPM)} } } }]`,
    ['notice'],
  ],
  [`${SECURE}, ${state('tpm: { options: { pcrs: [] } }')}`, []],
  [`${SECURE}, ${state(TPM, KMS)}`, []],
  [state(TPM), []],
])('a firmware update would lock the only key: %s', async (fields, expected) => {
  expect(await found('tpm-only-key', on('w-1', fields))).toEqual(expected);
});

const FLUX = top('gitops: { flux: { repo: "https://git.example/ops" } }');
const argo = (values: string): Edit => top(`gitops: { argocd: { values: { ${values} } } }`);
const DOMAIN: Edit = ['  vip:', '  domain: k8s.home\n  vip:'];
const ownDns = (ip: string, image = 'unbound'): Edit =>
  top(
    `patches: [{ cluster: { coreDNS: { disabled: true }, inlineManifests: [{ name: a, contents: "{ apiVersion: v1, kind: Service, metadata: { name: a, labels: { image: ${image} } }, spec: { clusterIP: ${ip} } }" }] } }]`,
  );
const TAINTED = on('w-1', 'taints: { a: NoSchedule }');

test.each<[string, readonly Edit[], number]>([
  ['Flux', [FLUX], 0],
  ['Flux with another domain', [FLUX, DOMAIN], 1],
  ['Argo CD with another domain', [argo(''), DOMAIN], 0],
  ['no CoreDNS', [FLUX, on('cp-1', 'patches: [{ cluster: { coreDNS: { disabled: true } } }]')], 1],
  ['a DNS Service of any name at `clusterDNS`', [FLUX, ownDns('10.96.0.10')], 0],
  ['a DNS Service at another address', [FLUX, ownDns('10.96.0.53', 'coredns')], 1],
  [
    'a `clusterDNS` beside CoreDNS',
    [FLUX, top('patches: [{ machine: { kubelet: { clusterDNS: [10.96.0.53] } } }]')],
    1,
  ],
  ['only tainted nodes', [FLUX, TAINTED], 1],
  ['only tainted nodes on 1.14', [FLUX, TAINTED, talos('v1.14.1')], 1],
  ['control planes that take pods', [FLUX, TAINTED, top('scheduling: true')], 0],
  ['control planes that take pods on 1.14', [FLUX, TAINTED, top('scheduling: true'), talos('v1.14.1')], 0],
  ['tolerations', [argo('global: { tolerations: [{ operator: Exists }] }'), TAINTED], 0],
  ['redis-ha on one worker', [argo('redis-ha: { enabled: true }')], 1],
  ['redis-ha on four nodes', [argo('redis-ha: { enabled: true }'), top('scheduling: true')], 0],
])('GitOps: %s', async (_, edits, count) => {
  expect(await found('gitops-cluster', ...edits)).toHaveLength(count);
});

test.each([
  ['v1.13.9', '', []],
  ['v1.14.1', '', ['error']],
  ['v1.14.1', document('EtcFileConfig', 'name: multipath.conf, contents: "defaults {}"'), []],
])('multipath-tools on %s with the patch %j', async (version, patch, expected) => {
  const node = on('w-1', `image: { extensions: [multipath-tools] }, patches: [${patch}]`);

  expect(await found('extension-not-configured', talos(version), node)).toEqual(expected);
});
