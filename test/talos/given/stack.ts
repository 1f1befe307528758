/** Checks of the CNI, GitOps, features and volumes, for a run with `--keep-stack`. */
import assert from 'node:assert/strict';
import { gitOpsOf } from '../../../src/spec/gitops.ts';
import type { Cluster } from '../../../src/spec/model.ts';
import { at, isReady, listAt } from '../shared/fields.ts';
import type { Witness } from '../shared/witness.ts';
import type { TestCluster } from './test-cluster.ts';

export interface Witnessed {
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
      if (!SYSTEM_NAMESPACE.test(String(at(workload, 'metadata', 'namespace'))) || name.startsWith('volume-')) continue;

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
