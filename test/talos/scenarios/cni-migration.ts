/** From Talos' flannel and kube-proxy to Cilium. */
import { resolve } from 'node:path';
import { expect } from 'vitest';
import { buildReal } from '../../support/real.ts';
import { CILIUM_VERSIONS } from '../cluster/given-cilium.ts';
import { writeFiles } from '../cluster/parts.ts';
import { ciliumNetwork } from '../cluster/site.ts';
import { at, listAt } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { expectAgents } from './cilium.ts';

const APPLY = 'apply --yes --confirm interrupt:pod-network,reboot:cp-1';

export const cniMigration: Scenario = {
  name: 'cni-migration',
  title: 'Cilium replaces flannel and kube-proxy, and a run that is killed between two reboots is finished by the next',
  on: { controlPlanes: 1, workers: 1, hasControllers: 'without-flux' },
  async run(lab) {
    // On real Talos, a chart of ours takes the place of Cilium's and carries the traffic.
    const cilium = lab.isReal ? await standIn(lab) : {};

    await migrate(lab, { cni: { cilium }, kubeProxy: false });

    if (lab.isReal) for (const node of lab.nodes) expectNewLinks(lab, node, ['cilium_host']);
  },
};

export const ciliumMigration: Scenario = {
  name: 'cilium-migration',
  title: 'the real Cilium replaces flannel and kube-proxy, also if the run is killed between two reboots',
  // Ichor recognises a node on flannel by its tunnel, which the lab's mock of flannel does not create.
  on: { controlPlanes: 1, workers: 1, hasControllers: 'without-flux', cilium: {} },
  isRealOnly: true,
  async run(lab) {
    await migrate(lab, ciliumNetwork(CILIUM_VERSIONS.newer));

    await expectAgents(lab);
    for (const node of lab.nodes) expectNewLinks(lab, node, []);
  },
};

async function migrate(lab: Lab, network: object): Promise<void> {
  await lab.witness.put('/apis/networking.k8s.io/v1/namespaces/default/networkpolicies/closed', {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: { name: 'closed', namespace: 'default' },
    spec: { podSelector: { matchLabels: { app: 'closed' } }, policyTypes: ['Ingress'] },
  });
  lab.edit((file) => Object.assign(file.network, network));
  expect((await lab.ichor('apply --yes', 4)).text).toMatch(/experimental.*default\/closed.*interrupt:pod-network/s);

  const killed = lab.start(APPLY);
  expect(await killed.says(/cp-1 step-done: .*all pods moved off flannel/), killed.said().slice(-4000)).toBe(true);
  await killed.stop('SIGKILL');
  const finished = await lab.ichor(APPLY);

  expect(killed.said()).toContain('etcd backup saved');
  expect(finished.text).not.toContain('reboot-for-cni/cp-1');
  const sets = listAt(await lab.witness.get('/apis/apps/v1/namespaces/kube-system/daemonsets'), 'items');
  expect(sets.map((set) => at(set, 'metadata', 'name'))).toEqual(['cilium']);
  expect(await lab.witness.get('/apis/rbac.authorization.k8s.io/v1/clusterroles/flannel')).toBeUndefined();
}

/** Puts Helm on the PATH, since only that reads a local chart. */
async function standIn(lab: Lab): Promise<object> {
  writeFiles(lab.real.folder, { 'bin/helm': { link: await buildReal('helm') } });
  const values = { proxyImage: `registry.k8s.io/kube-proxy:${lab.file.kubernetes}` };
  return { chart: resolve('test/fixtures/charts/pod-network'), values };
}

/** Flannel's bridge and tunnel are gone, and the run's tests have sent traffic through the new tunnel. */
function expectNewLinks(lab: Lab, node: string, bridges: readonly string[]): void {
  const links = listAt(JSON.parse(lab.real.inNetworkOf(node, 'ip', '-json', '-details', '-stats', 'link', 'show')));
  const ofKind = (kind: string) => links.filter((link) => at(link, 'linkinfo', 'info_kind') === kind);
  expect(ofKind('bridge'), node).toMatchObject(bridges.map((ifname) => ({ ifname })));
  expect(ofKind('vxlan'), node).toMatchObject([{ linkinfo: { info_data: { port: 8472 } } }]);
  expect(at(ofKind('vxlan'), 0, 'stats64', 'rx', 'bytes'), node).toBeGreaterThan(0);
}
