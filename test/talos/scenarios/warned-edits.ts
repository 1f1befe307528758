/** Edits that may be intended stay, and the plan or the run's last line says what they break. */
import { expect } from 'vitest';
import type { ClusterFile } from '../cluster/site.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { flag } from './config-edits.ts';
import { kubectl } from './doctor.ts';

function podSecurity(enforce: string, namespaces: readonly string[]): object {
  const configuration = {
    apiVersion: 'pod-security.admission.config.k8s.io/v1',
    kind: 'PodSecurityConfiguration',
    defaults: { enforce },
    exemptions: { namespaces },
  };

  return { apiVersion: 'v1alpha1', kind: 'KubeAdmissionControlConfig', name: 'PodSecurity', configuration };
}

export const warnedEdits: Scenario = {
  name: 'warned-edits',
  title: 'admission, taints, a cloud provider and a dropped name are not reverted, and their harm is named',
  on: { controlPlanes: 1, workers: 1 },
  isRealOnly: true,
  makesFaults: true,
  async run(lab) {
    const first = lab.file;
    const exempt = podSecurity('baseline', ['storage']);
    lab.application.allow('outage');
    lab.edit((file) => Object.assign(file, { certSANs: ['k8s.lab.test'], patches: [...file.patches, exempt] }));
    expect((await lab.ichor('apply --yes')).text).not.toContain('can no longer');

    await startWorkloads(lab);

    const base = lab.file;
    const planOf = (edit: (file: ClusterFile) => unknown): Promise<string> => {
      lab.edit(edit, base);
      return said(lab, 'plan');
    };
    const kubelet = (fields: object) => (file: ClusterFile) => file.patches.push({ machine: { kubelet: fields } });

    expect
      .soft(await planOf(({ nodes }) => Object.assign(nodes['w-1'] ?? {}, { taints: { gpu: 'NoSchedule' } })))
      .toMatch(/no node can schedule a new pod of [^[]*shop\/web/);
    expect.soft(await planOf(kubelet({ extraArgs: { 'cloud-provider': 'external' } }))).toContain('cloud-controller-m');
    expect
      .soft(await planOf((file) => (file['certSANs'] = ['other.lab.test'])))
      .toContain('will no longer include k8s.lab.test');

    for (const { patch } of [
      flag('controllerManager', 'controllers', '*,tokencleaner,-replicaset'),
      flag('apiServer', 'disable-admission-plugins', 'ServiceAccount'),
    ])
      expect.soft(await planOf((file) => file.patches.push(patch))).toContain('[essential-part-disabled]');

    // The namespace loses its exemption, and the level rises.
    lab.edit(({ patches }) => patches.splice(-1, 1, podSecurity('restricted', [])), base);
    const { text } = await lab.ichor('apply --yes --output text');

    for (const workload of ['Deployment shop/web', 'StatefulSet shop/db', 'Deployment storage/agent'])
      expect.soft(text).toContain(workload);
    expect.soft(text).not.toContain('lab is up');

    await kubectl(lab, 'delete', 'namespace', 'shop', 'storage', '--wait=false');
    lab.write(first);
    await lab.ichor('apply --yes');
  },
};

async function startWorkloads(lab: Lab): Promise<void> {
  const workloads = [
    { kind: 'Deployment', namespace: 'shop', name: 'web', volumes: [] },
    { kind: 'StatefulSet', namespace: 'shop', name: 'db', volumes: [] },
    { kind: 'Deployment', namespace: 'storage', name: 'agent', volumes: [{ name: 'a', hostPath: { path: '/var' } }] },
  ];
  for (const namespace of ['shop', 'storage']) await kubectl(lab, 'create', 'namespace', namespace);

  for (const { kind, namespace, name, volumes } of workloads) {
    const labels = { app: name };
    const containers = [{ name, image: 'busybox', command: ['sleep', '2147483647'] }];
    const template = { metadata: { labels }, spec: { containers, volumes, terminationGracePeriodSeconds: 1 } };

    await lab.witness.put(`/apis/apps/v1/namespaces/${namespace}/${kind.toLowerCase()}s/${name}`, {
      apiVersion: 'apps/v1',
      kind,
      metadata: { name, namespace },
      spec: { selector: { matchLabels: labels }, template },
    });
    await kubectl(lab, '-n', namespace, 'rollout', 'status', `${kind.toLowerCase()}/${name}`, '--timeout=2m');
  }
}

/** The output on one line, whatever the exit code is. */
async function said(lab: Lab, command: string): Promise<string> {
  return (await lab.start(`${command} --output text`).ended).text.replaceAll(/\s+/g, ' ');
}
