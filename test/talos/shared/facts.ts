/** Checks that need neither the lab nor a test runner. */
import assert from 'node:assert/strict';
import { at, isReady, listAt } from './fields.ts';
import type { Witness } from './witness.ts';

export const COMPONENTS = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'] as const;

export interface Members {
  readonly nodes: readonly string[];
  readonly controlPlanes: readonly string[];
  readonly kubernetes: string;
}

/** The Nodes and etcd's voters are those of the file, each Node takes pods, and each API server is ready. */
export async function assertHealthy(witness: Witness, { nodes, controlPlanes, kubernetes }: Members): Promise<void> {
  const found = listAt(await witness.get('/api/v1/nodes'), 'items').map((node) => ({
    name: at(node, 'metadata', 'name'),
    isReady: isReady(node),
    isCordoned: at(node, 'spec', 'unschedulable') === true,
    kubelet: at(node, 'status', 'nodeInfo', 'kubeletVersion'),
  }));
  assert.deepEqual(
    found,
    nodes.toSorted().map((name) => ({ name, isReady: true, isCordoned: false, kubelet: kubernetes })),
  );

  for (const node of controlPlanes) {
    assert.deepEqual(await witness.etcdVoters(node), controlPlanes.toSorted());
    assert.equal(await witness.get('/readyz', node), 'ok');
  }
}

/** The document that a command has printed with `--output json`, after any warnings. */
export function jsonOf({ text }: { readonly text: string }): ReturnType<typeof JSON.parse> {
  return JSON.parse(text.slice(text.search(/^\{/m)));
}
