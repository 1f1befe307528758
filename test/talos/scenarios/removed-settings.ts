/** Edits that take something away from a working cluster. What is gone afterwards was meant to go, so each edit must stay. */
import { expect } from 'vitest';
import { SITE, type ClusterFile } from '../cluster/site.ts';
import type { Scenario } from '../lab/scenario.ts';
import { chosenEdits, document, kubelet } from './config-edits.ts';
import { approveCertificates } from './sound-edits.ts';

const servingPod = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'page', namespace: 'kube-system' },
  spec: {
    terminationGracePeriodSeconds: 1,
    containers: [{ name: 'page', image: 'busybox', command: ['httpd', '-f', '-p', '8080'] }],
  },
};

/** The cluster starts with these patches, and loses one after another. */
const EARLIER = {
  unusedMirror: { machine: { registries: { mirrors: { 'unused.test': { endpoints: [SITE.deadMirror] } } } } },
  signedCertificates: kubelet('serverTLSBootstrap', true).patch,
  staticPod: { machine: { pods: [servingPod] } },
};

const nodePorts = {
  name: 'nodeports',
  portSelector: { ports: ['30000-32767'], protocol: 'tcp' },
  ingress: [{ subnet: `${SITE.gateway}/32` }],
};

type Change = (file: ClusterFile) => unknown;

const adding =
  (patch: object): Change =>
  (file) =>
    file.patches.push(patch);
const removing =
  (patch: object): Change =>
  (file) =>
    (file.patches = file.patches.filter((one) => JSON.stringify(one) !== JSON.stringify(patch)));

const NO_DISCOVERY = { apiVersion: 'v1alpha1', kind: 'DiscoveryServiceConfig', name: 'default', $patch: 'delete' };

const REMOVALS: Readonly<Record<string, Change>> = {
  podSecurity: adding(document('KubeAdmissionControlConfig', { name: 'PodSecurity', $patch: 'delete' }, '').patch),
  discovery: adding(NO_DISCOVERY),
  unusedMirror: removing(EARLIER.unusedMirror),
  signedCertificates: removing(EARLIER.signedCertificates),
  defaultSeccomp: adding({ machine: { kubelet: { defaultRuntimeSeccompProfileEnabled: false } } }),
  staticPod: removing(EARLIER.staticPod),
  openNodePorts: adding(document('NetworkRuleConfig', nodePorts, '').patch),
};

const APPLY = 'apply --yes --confirm interrupt:cp-1';

export const removedSettings: Scenario = {
  name: 'removed-settings',
  title: 'Pod Security, discovery, a mirror, a static pod and more are removed, and nothing is reverted',
  on: { controlPlanes: 1, workers: 1 },
  isRealOnly: true,
  makesFaults: true,
  minutes: 45,
  async run(lab) {
    const base = lab.file;
    lab.edit((file) => file.patches.push(...Object.values(EARLIER)));
    lab.edit(removing(NO_DISCOVERY));
    const preparation = lab.start(APPLY);
    await approveCertificates(lab, preparation.ended, 0);
    expect((await preparation.ended).code).toBe(0);

    for (const [id, change] of chosenEdits(REMOVALS)) {
      lab.edit(change);
      lab.application.allow('outage');

      const startedAt = Date.now();
      const { code } = await lab.start(APPLY).ended;
      lab.log(`RESULT: ${id} ended with ${code} after ${Math.round((Date.now() - startedAt) / 1000)} s`);

      expect.soft(code, id).toBe(0);
    }

    lab.write(base);
    await lab.ichor(APPLY);
  },
};
