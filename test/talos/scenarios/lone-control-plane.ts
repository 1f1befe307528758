/** Everyday edits on the only control plane ask for no more consent, and cause no more outages, than they need. */
import { expect } from 'vitest';
import { SITE } from '../cluster/site.ts';
import { at, configOf, listAt } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';

export const loneControlPlane: Scenario = {
  name: 'lone-control-plane',
  title:
    'a name server needs no consent, a static pod is awaited, and flags of etcd and the API server share one reboot',
  on: { controlPlanes: 1 },
  isRealOnly: true,
  async run(lab) {
    lab.edit((file) => (file.network['nameservers'] = SITE.nameservers.slice(1)));
    await lab.ichor('apply --yes');

    await editStaticPod(lab);
    await editFlags(lab);
  },
};

async function editStaticPod(lab: Lab): Promise<void> {
  const base = lab.file;

  for (const seconds of ['86400', '172800', undefined]) {
    const containers = [{ name: 'beacon', image: 'busybox', command: ['sleep', seconds] }];
    const spec = { hostNetwork: true, terminationGracePeriodSeconds: 1, containers };
    const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'beacon', namespace: 'kube-system' }, spec };
    lab.write(base);
    if (seconds !== undefined) lab.edit((file) => file.patches.push({ machine: { pods: [pod] } }));

    await lab.ichor('apply --yes');

    const live = await lab.witness.get('/api/v1/namespaces/kube-system/pods/beacon-cp-1');
    expect(at(listAt(live, 'spec', 'containers')[0], 'command')).toEqual(seconds && ['sleep', seconds]);
    await lab.ichor('plan');
  }
}

async function editFlags(lab: Lab): Promise<void> {
  const etcd = { extraArgs: { 'listen-metrics-urls': 'http://0.0.0.0:2381' } };
  const apiServer = { extraArgs: { 'event-ttl': '3h' } };
  lab.edit(({ nodes }) => Object.assign(nodes['cp-1'] ?? {}, { patches: [{ cluster: { etcd, apiServer } }] }));
  lab.application.allow('outage');

  const { events } = await lab.ichor('apply --yes --confirm reboot:cp-1');

  const started = events.flatMap(({ kind, step }) => (kind === 'step-started' ? step : []));
  expect(started.filter((step) => String(step).endsWith('config/cp-1'))).toEqual(['reboot-for-config/cp-1']);
  expect(await configOf(lab, 'cp-1')).toContain('listen-metrics-urls');
  expect(JSON.stringify(await lab.witness.get('/api/v1/namespaces/kube-system/pods/kube-apiserver-cp-1'))).toContain(
    '--event-ttl=3h',
  );
}
