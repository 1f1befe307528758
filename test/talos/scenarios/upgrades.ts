/** Another version of Kubernetes, and the configs of another minor of Talos. */
import { expect } from 'vitest';
import { KUBERNETES_VERSIONS } from '../cluster/versions.ts';
import { at, COMPONENTS, configOf, expectHealthy, nodeObject, runningContainer } from '../lab/facts.ts';
import type { Scenario } from '../lab/scenario.ts';

export const kubernetesUpgrade: Scenario = {
  name: 'kubernetes-upgrade',
  title: 'Kubernetes goes to the next minor on three control planes and a worker',
  on: { controlPlanes: 3, kubernetes: KUBERNETES_VERSIONS.older },
  async run(lab) {
    const version = `v${KUBERNETES_VERSIONS.newer}`;
    lab.edit((file) => (file.kubernetes = version));

    await lab.ichor('apply --yes');

    for (const node of lab.controlPlanes) {
      expect(await lab.witness.get('/version', node)).toMatchObject({ gitVersion: version });
      for (const component of COMPONENTS)
        expect(at(await runningContainer(lab, node, component), 'image')).toBe(
          `registry.k8s.io/${component}:${version}`,
        );
    }

    const proxy = await lab.witness.get('/apis/apps/v1/namespaces/kube-system/daemonsets/kube-proxy');
    expect(at(proxy, 'spec', 'template', 'spec', 'containers', 0, 'image')).toBe(
      `registry.k8s.io/kube-proxy:${version}`,
    );
    expect(at(proxy, 'status')).toMatchObject({
      updatedNumberScheduled: lab.nodes.length,
      numberReady: lab.nodes.length,
    });
  },
};

export const rewrite: Scenario = {
  name: 'rewrite-for-1.14',
  title: 'after an upgrade to 1.14, the first patch in its words rewrites the configs; Secrets and older patches stay',
  on: { talos: '1.13.9', controlPlanes: 1 },
  async run(lab) {
    const path = '/api/v1/namespaces/default/secrets/older';
    const secret = {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: 'older', namespace: 'default' },
      data: { key: 'a2VwdA==' },
    };
    await lab.witness.put(path, secret);

    for (const node of lab.nodes) {
      await lab.machines.stop(node);
      await lab.machines.start(node, '1.14.1');
      await lab.eventually(() => expectHealthy(lab), 300_000);
    }

    lab.edit((file) => (file.talos = 'v1.14.1'));
    await lab.ichor('plan');
    lab.edit((file) => file.patches.push({ apiVersion: 'v1alpha1', kind: 'KubeletConfig', config: { maxPods: 130 } }));

    await lab.ichor('apply --yes --confirm sync:manifests');

    for (const node of lab.nodes) {
      const config = await configOf(lab, node);
      expect(config).toContain('kind: KubeClusterConfig');
      expect(at(await nodeObject(lab, node), 'status', 'capacity', 'pods')).toBe('130');
      expect(config).toContain('registry.test:5000');
      expect(config).not.toContain('kind: DiscoveryServiceConfig');
    }

    expect(await lab.witness.get(path)).toMatchObject({ data: secret.data });
  },
};
