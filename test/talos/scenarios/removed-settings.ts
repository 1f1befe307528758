/** An edit that takes several things away from a working cluster. What is gone afterwards was meant to go, so nothing may be reverted. */
import { expect } from 'vitest';
import { SITE } from '../cluster/site.ts';
import { configOf } from '../lab/facts.ts';
import type { Scenario } from '../lab/scenario.ts';
import { document, kubelet } from './config-edits.ts';
import { approveCertificates } from './sound-edits.ts';

const servingPod = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'static-page', namespace: 'kube-system' },
  spec: {
    terminationGracePeriodSeconds: 1,
    containers: [{ name: 'page', image: 'busybox', command: ['httpd', '-f', '-p', '8080'] }],
  },
};

const EARLIER = [
  { machine: { registries: { mirrors: { 'unused.test': { endpoints: [SITE.deadMirror] } } } } },
  kubelet('serverTLSBootstrap', true).patch,
  { machine: { pods: [servingPod] } },
];

const nodePorts = {
  name: 'nodeports',
  portSelector: { ports: ['30000-32767'], protocol: 'tcp' },
  ingress: [{ subnet: `${SITE.gateway}/32` }],
};

const LATER = [
  document('KubeAdmissionControlConfig', { name: 'PodSecurity', $patch: 'delete' }, '').patch,
  { machine: { kubelet: { defaultRuntimeSeccompProfileEnabled: false } } },
  document('NetworkRuleConfig', nodePorts, '').patch,
];

const GONE = ['DiscoveryServiceConfig', 'unused.test', 'serverTLSBootstrap', 'static-page', 'PodSecurity'];
const APPLY = 'apply --yes --confirm interrupt:cp-1';

export const removedSettings: Scenario = {
  name: 'removed-settings',
  title: 'Pod Security, discovery, a mirror, a static pod and more are removed, and nothing is reverted',
  on: { controlPlanes: 1, workers: 1 },
  isRealOnly: true,
  makesFaults: true,
  rearranges: true,
  async run(lab) {
    const base = lab.file;
    const withDiscovery = base.patches.filter((patch) => !JSON.stringify(patch).includes('DiscoveryServiceConfig'));
    lab.edit((file) => (file.patches = [...withDiscovery, ...EARLIER]));
    const { ended } = lab.start(APPLY);
    await approveCertificates(lab, ended, 0);
    expect((await ended).code).toBe(0);

    for (const text of GONE) expect(await configOf(lab, 'cp-1')).toContain(text);

    lab.edit((file) => file.patches.push(...LATER), base);
    await lab.ichor(APPLY);

    for (const node of lab.nodes) {
      const config = await configOf(lab, node);

      expect(config).toContain('30000-32767');
      for (const text of GONE) expect(config).not.toContain(text);
    }
  },
};
