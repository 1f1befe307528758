/** Arguments that only the next Kubernetes accepts are written in the same edit as its version. */
import { expect } from 'vitest';
import type { ClusterFile } from '../cluster/site.ts';
import { KUBERNETES_VERSIONS } from '../cluster/versions.ts';
import { at, configOf, listAt, nodeObject, runningContainer } from '../lab/facts.ts';
import type { Scenario } from '../lab/scenario.ts';

/** The newer Kubernetes refuses the first value. 1.36 also refuses the second. */
const [OLD_API, NEW_API] = KUBERNETES_VERSIONS.newer.startsWith('1.37.')
  ? ['scheduling.k8s.io/v1alpha2=true', 'scheduling.k8s.io/v1alpha3=true']
  : ['networking.k8s.io/v1alpha1=true', 'admissionregistration.k8s.io/v1beta1=true'];

const FOLDER = '/etc/kubelet.d';

/** The kubelet does not start unless it finds the folder that its argument names. */
const DROP_IN = [
  {
    apiVersion: 'v1alpha1',
    kind: 'EtcFileConfig',
    name: 'kubelet.d/10-pods.conf',
    mode: 0o644,
    contents: 'apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\nmaxPods: 130\n',
  },
  {
    machine: {
      kubelet: {
        extraArgs: { 'config-dir': FOLDER },
        extraMounts: [{ source: FOLDER, destination: FOLDER, type: 'bind', options: ['bind', 'ro'] }],
      },
    },
  },
];

export const kubernetesArguments: Scenario = {
  name: 'kubernetes-arguments',
  title: 'a changed argument, and a new one with its file and mount, arrive with the next Kubernetes',
  on: { controlPlanes: 1, talos: '1.14.1', kubernetes: KUBERNETES_VERSIONS.older },
  minutes: 40,
  // The settings stay, so no ordinary scenario takes over this cluster.
  rearranges: true,
  async run(lab) {
    const base = lab.file;
    const version = `v${KUBERNETES_VERSIONS.newer}`;
    lab.edit((file) => serve(file, OLD_API));
    await lab.ichor('apply --yes');
    lab.edit((file) => {
      file.kubernetes = version;
      serve(file, NEW_API);
      file.patches.push(...DROP_IN);
    }, base);

    const { events } = await lab.ichor('apply --yes');

    const steps = events.flatMap((event) => (event.kind === 'plan' ? event.plan.steps : []));
    const restarting = steps.filter(({ impact }) => impact === 'restart').map(({ kind }) => kind);
    expect(new Set(restarting)).toEqual(new Set(['upgrade-kubernetes']));

    const server = await runningContainer(lab, 'cp-1', 'kube-apiserver');
    expect(at(server, 'image')).toBe(`registry.k8s.io/kube-apiserver:${version}`);
    expect([...listAt(server, 'command'), ...listAt(server, 'args')]).toContain(`--runtime-config=${NEW_API}`);

    for (const node of lab.nodes) {
      expect(await configOf(lab, node)).toContain(`config-dir: ${FOLDER}`);
      // The simulated kubelet reads no drop-in.
      if (lab.isReal) expect(at(await nodeObject(lab, node), 'status', 'capacity', 'pods')).toBe('130');
    }
  },
};

function serve({ nodes }: ClusterFile, api: string): void {
  const patch = { cluster: { apiServer: { extraArgs: { 'runtime-config': api } } } };
  Object.assign(nodes['cp-1'] ?? {}, { patches: [...listAt(nodes['cp-1'], 'patches'), patch] });
}
