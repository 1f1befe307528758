import { kubernetesNode, seen, testAdmit, testJudge, withApi } from '../../../../test/support/step-table.ts';
import type { AddonObservation, RunningProduct } from '../../../kubernetes/addons/observe.ts';
import { read, type Observation } from '../../../observe/facts/observation.ts';
import { installAddon } from './install-addon.ts';

const CILIUM = { addon: 'cni', title: 'cilium 1.20.0', product: 'cilium', digest: 'as-wanted' };
const FLUX = { addon: 'gitops', title: 'flux 2.9.4', product: 'flux', digest: 'as-wanted', next: 'It follows Git' };
const AGENT: RunningProduct = {
  product: 'cilium',
  object: 'DaemonSet kube-system/cilium',
  owner: 'Ichor',
  isIchors: true,
  isReady: true,
};

function addon(more: Partial<AddonObservation> = {}): AddonObservation {
  const sound = { name: 'cni', title: 'cilium 1.20.0', digest: 'as-wanted', proved: [], size: 40 };
  return { ...sound, missing: [], unready: [], handedOver: [], ...more };
}

function platform(
  addons: readonly AddonObservation[],
  networkAgents: readonly RunningProduct[] = [AGENT],
  waitsForCni = false,
): Observation {
  return {
    ...withApi(seen(), kubernetesNode({ waitsForCni })),
    platform: read({ addons, networkAgents, gitOpsTools: [] }, 'test'),
  };
}

testJudge(installAddon, CILIUM, [
  ['its agent is ready on every node', platform([addon()]), 'done', 'cilium 1.20.0 is ready on the node'],
  [
    'the network is somebody else’s',
    platform([], [{ ...AGENT, owner: 'Flux', isIchors: false }]),
    'done',
    'and belongs to Flux',
  ],
  ['nothing is there', platform([], []), 'pending', 'cilium 1.20.0 to be applied'],
  ['an older one is there', platform([addon({ digest: 'older' })]), 'pending', 'to be applied'],
  ['a part was deleted', platform([addon({ missing: ['ConfigMap a'] })]), 'pending', 'ConfigMap a to be applied again'],
  ['it is not ready', platform([addon({ unready: ['Deployment kube-system/x'] })]), 'pending', 'Deployment'],
  ['others own a part now', platform([addon({ handedOver: ['Secret a (Argo CD)'] })]), 'pending', 'handed over'],
  ['its agent is not made yet', platform([addon()], []), 'pending', 'the agent of cilium'],
  [
    'its agent is not ready',
    platform([addon()], [{ ...AGENT, isReady: false, why: '1 of 3' }]),
    'pending',
    'DaemonSet kube-system/cilium (1 of 3)',
  ],
  ['a node waits for its network', platform([addon()], [AGENT], true), 'pending', 'the network of cp-1'],
  ['another network runs', platform([], [{ ...AGENT, product: 'calico' }]), 'failed', 'the cluster runs calico'],
  ['the API is silent', seen(), 'pending', 'the API is silent'],
]);

testJudge(installAddon, FLUX, [
  ['it runs', platform([addon({ name: 'gitops', title: 'flux 2.9.4' })]), 'done', 'first sync is healthy'],
  ['only the network is there', platform([addon()]), 'pending', 'flux 2.9.4 to be applied'],
]);

testAdmit(installAddon, CILIUM, [
  ['nothing is there', platform([], []), 'go'],
  ['a part was deleted', platform([addon({ missing: ['ConfigMap a'] })]), 'go'],
  ['it is applied', platform([addon({ unready: ['Deployment kube-system/x'] })]), 'to be ready'],
  ['the network is somebody else’s', platform([], [{ ...AGENT, owner: 'Flux', isIchors: false }]), 'to be ready'],
  ['the API is silent', seen(), 'the Kubernetes API'],
]);
