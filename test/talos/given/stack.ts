/** Checks of the CNI, GitOps, features and volumes, for a run with `--keep-stack`. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { podImages } from '../../../src/addons/pod-images.ts';
import { gitOpsOf } from '../../../src/spec/gitops.ts';
import type { Cluster } from '../../../src/spec/model.ts';
import { at, isReady, listAt } from '../shared/fields.ts';
import type { Witness } from '../shared/witness.ts';
import type { TestCluster } from './test-cluster.ts';

interface Witnessed {
  readonly cluster: TestCluster;
  readonly witness: Witness;
}

/** The namespaces of what Ichor installs. The applications from Git may need more than a test cluster has. */
const SYSTEM_NAMESPACE = /^(?:argocd|local-path-storage|tigera-operator|.*-system)$/;
const FLUX_SYNC = '/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/flux-system/kustomizations/flux-system';

/** Resolves with what it has seen. */
export async function assertStackRuns({ cluster, witness }: Witnessed): Promise<string> {
  const seen = [
    `all pods are ready of ${(await assertWorkloadsReady(witness)).join(', ')}`,
    ...(await assertSynced(cluster.file.cluster, witness)),
  ];

  for (const node of cluster.nodes)
    for (const { name } of node.volumes.filter(({ kind }) => kind === 'user')) {
      const statuses = await witness.resources(node.name, 'runtime', 'VolumeStatuses.block.talos.dev');
      const status = statuses.find(({ id }) => id === `u-${name}`);

      assert.ok(at(status?.spec, 'phase') === 'ready', `the volume ${name} of ${node.name} is not ready`);
      seen.push(`the volume ${name} of ${node.name} is ready`);
    }

  return seen.join('; ');
}

async function assertWorkloadsReady(witness: Witness): Promise<readonly string[]> {
  const kinds = [
    { plural: 'daemonsets', wanted: ['status', 'desiredNumberScheduled'], ready: 'numberReady' },
    { plural: 'deployments', wanted: ['spec', 'replicas'], ready: 'readyReplicas' },
  ];
  const names: string[] = [];

  for (const { plural, wanted, ready } of kinds)
    for (const workload of listAt(await witness.get(`/apis/apps/v1/${plural}`), 'items')) {
      const name = String(at(workload, 'metadata', 'name'));
      if (!SYSTEM_NAMESPACE.test(String(at(workload, 'metadata', 'namespace'))) || name === HOLDER) continue;

      const missing = Number(at(workload, ...wanted) ?? 1) - Number(at(workload, 'status', ready) ?? 0);
      assert.ok(missing <= 0, `${missing} of the pods of ${name} are not ready`);
      names.push(name);
    }

  return names;
}

async function assertSynced(file: Cluster, witness: Witness): Promise<readonly string[]> {
  const { flux, argocd } = gitOpsOf(file);
  const seen: string[] = [];

  if (flux?.repo !== undefined) {
    const sync = await witness.get(FLUX_SYNC);

    assert.ok(isReady(sync), 'the Kustomization flux-system is not ready');
    seen.push(`Flux has applied ${String(at(sync, 'status', 'lastAppliedRevision'))}`);
  }

  if (argocd?.repo !== undefined) {
    const applications = listAt(await witness.get('/apis/argoproj.io/v1alpha1/applications'), 'items');
    const synced = applications.filter((application) => at(application, 'status', 'sync', 'status') === 'Synced');

    assert.ok(synced.length > 0, 'Argo CD has synced no Application');
    seen.push(`Argo CD has synced ${synced.length} of ${applications.length} Applications`);
  }

  return seen;
}

/** Each of these features has a StorageClass of its own name. */
export function storageClasses({ features }: Cluster): readonly string[] {
  return features.map(({ name }) => name).filter((name) => name === 'local-path' || name === 'longhorn');
}

const HOLDER = 'volume-holder';
const NAMESPACE = 'kube-system';
const PODS = `/api/v1/namespaces/${NAMESPACE}/pods`;
const DEPLOYMENT = `/apis/apps/v1/namespaces/${NAMESPACE}/deployments/${HOLDER}`;
const CLAIM = `/api/v1/namespaces/${NAMESPACE}/persistentvolumeclaims/tested`;

/** Writes a file to a new claim, reboots the node on which a pod has it mounted, and reads the file again. Resolves with that node. */
export async function rebootWithClaim(stage: Witnessed, storageClassName: string): Promise<string> {
  const { cluster, witness } = stage;
  const text = randomUUID();

  // An interrupted run may have left them.
  await removeAll(stage, DEPLOYMENT, `${PODS}/volume-writer`, `${PODS}/volume-reader`, CLAIM);
  await witness.put(CLAIM, {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name: 'tested', namespace: NAMESPACE },
    spec: { storageClassName, accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '100Mi' } } },
  });
  await runPod(stage, 'volume-writer', `echo ${text} >/data/note && sync`);

  const node = await holdClaim(stage);
  await cluster.reboot(witness, node);
  await removeAll(stage, DEPLOYMENT);

  await runPod(stage, 'volume-reader', `grep ${text} /data/note`);
  await removeAll(stage, CLAIM);

  return node;
}

/** Keeps the claim mounted, as an application does. Resolves with the pod's node. */
async function holdClaim({ cluster, witness }: Witnessed): Promise<string> {
  const labels = { app: HOLDER };

  await witness.put(DEPLOYMENT, {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: HOLDER, namespace: NAMESPACE },
    spec: {
      replicas: 1,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: podWithClaim(cluster, 'sleep 86400') },
    },
  });

  return cluster.eventually(async () => {
    const pod = listAt(await witness.get(`${PODS}?labelSelector=app%3D${HOLDER}`), 'items').find(isReady);
    assert.ok(pod !== undefined, `no pod of ${HOLDER} is ready`);

    return String(at(pod, 'spec', 'nodeName'));
  });
}

async function runPod(stage: Witnessed, name: string, script: string): Promise<void> {
  const { cluster, witness } = stage;
  const path = `${PODS}/${name}`;
  const spec = { ...podWithClaim(cluster, script), restartPolicy: 'Never' };

  await witness.put(path, { apiVersion: 'v1', kind: 'Pod', metadata: { name, namespace: NAMESPACE }, spec });

  const phase = await cluster.eventually(async () => {
    const current = String(at(await witness.get(path), 'status', 'phase'));
    assert.ok(current === 'Succeeded' || current === 'Failed', `the pod ${name} is still ${current}`);

    return current;
  });

  assert.ok(phase === 'Succeeded', `\`${script}\` failed in the pod ${name}`);
  await removeAll(stage, path);
}

function podWithClaim({ file }: TestCluster, script: string): object {
  const image = podImages(file.cluster).test;
  const volumeMounts = [{ name: 'data', mountPath: '/data' }];

  return {
    terminationGracePeriodSeconds: 1,
    containers: [{ name: 'main', image, command: ['sh', '-c', script], volumeMounts }],
    volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'tested' } }],
  };
}

async function removeAll({ cluster, witness }: Witnessed, ...paths: readonly string[]): Promise<void> {
  for (const path of paths) {
    if ((await witness.get(path)) === undefined) continue;

    await witness.remove(path);
    await cluster.eventually(async () => assert.ok((await witness.get(path)) === undefined, `${path} is not deleted`));
  }
}
