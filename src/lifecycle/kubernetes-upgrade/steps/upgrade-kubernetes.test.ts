import {
  away,
  kubernetesNode,
  RUNNING,
  secure,
  seen,
  stage,
  testAdmit,
  testJudge,
  type Facts,
} from '../../../../test/support/step-table.ts';
import { read, type KubernetesNodeObservation, type ServiceObservation } from '../../../observe/facts/observation.ts';
import type { KubernetesComponentState } from '../../../observe/facts/kubernetes-components.ts';
import { upgradeKubernetes } from './upgrade-kubernetes.ts';

const SERVER = 'registry.k8s.io/kube-apiserver';
const KUBELET = 'ghcr.io/siderolabs/kubelet';

function part(seenPart: KubernetesComponentState): Facts {
  return { kubernetesParts: read([seenPart], 'test'), notInEffect: read([], 'test') };
}

function server(wanted: string, running?: string, more: Partial<KubernetesComponentState> = {}): Facts {
  return part({
    name: 'kube-apiserver',
    wantedImage: `${SERVER}:${wanted}`,
    ...(running === undefined ? {} : { runningImage: running.includes('/') ? running : `${SERVER}:${running}` }),
    isReady: true,
    ...more,
  });
}

testJudge(upgradeKubernetes, { part: 'kube-apiserver', version: 'v1.36.3', image: `${SERVER}:v1.36.3` }, [
  ['the new version runs', seen(secure('cp-1', server('v1.36.3', 'v1.36.3'))), 'done', 'v1.36.3 runs'],
  [
    'its config specifies the old one',
    seen(secure('cp-1', server('v1.35.4', 'v1.35.4'))),
    'pending',
    'to specify registry',
  ],
  ['the old pod still runs', seen(secure('cp-1', server('v1.36.3', 'v1.35.4'))), 'pending', 'to start'],
  ['there is no pod', seen(secure('cp-1', server('v1.36.3'))), 'pending', 'to start'],
  [
    'it crashes',
    seen(secure('cp-1', server('v1.36.3', 'v1.36.3', { isReady: false, why: 'CrashLoopBackOff' }))),
    'pending',
    'to be Ready (CrashLoopBackOff)',
  ],
  ['only its digest is told', seen(secure('cp-1', server('v1.36.3', `${SERVER}@sha256:ab`))), 'done', 'is ready'],
  ['not read', seen(secure('cp-1')), 'pending', 'not told'],
  ['away', seen(away('cp-1')), 'pending', 'to answer'],
]);

const named = part({ name: 'kubelet', wantedImage: `${KUBELET}:v1.36.3` });

function kubelet(health: ServiceObservation['health'], node: Partial<KubernetesNodeObservation> = {}): Facts {
  return {
    services: read([{ id: 'kubelet', state: 'Running', health }], 'test'),
    kubernetesNode: read(kubernetesNode({ kubelet: 'v1.36.3', ...node }), 'test'),
  };
}

testJudge(upgradeKubernetes, { part: 'kubelet', version: 'v1.36.3', image: `${KUBELET}:v1.36.3` }, [
  ['its Node has the version', seen(secure('cp-1', named, kubelet('healthy'))), 'done', 'kubelet v1.36.3 and is Ready'],
  ['it has just started', seen(secure('cp-1', named, kubelet('unknown'))), 'pending', 'to be healthy'],
  [
    'its Node has the old version',
    seen(secure('cp-1', named, kubelet('healthy', { kubelet: 'v1.35.4' }))),
    'pending',
    'to report',
  ],
  [
    'its Node is not Ready',
    seen(secure('cp-1', named, kubelet('healthy', { ready: false }))),
    'pending',
    'to be Ready',
  ],
  [
    'it waits for a CNI',
    seen(secure('cp-1', named, kubelet('healthy', { ready: false, waitsForCni: true }))),
    'done',
    'v1.36.3',
  ],
]);

function serverAndKubelet(running: string, wantedKubelet: string): Facts {
  const parts: readonly KubernetesComponentState[] = [
    { name: 'kube-apiserver', wantedImage: `${SERVER}:v1.36.3`, runningImage: `${SERVER}:${running}`, isReady: true },
    { name: 'kubelet', wantedImage: `${KUBELET}:${wantedKubelet}` },
  ];
  return { kubernetesParts: read(parts, 'test'), notInEffect: read([], 'test') };
}

const OLD = 'v1.36.1';
const NEW = 'v1.36.3';

testJudge(
  upgradeKubernetes,
  {
    part: 'kube-apiserver',
    version: NEW,
    image: `${SERVER}:${NEW}`,
    otherParts: ['kubelet'],
    otherImages: [`${KUBELET}:${NEW}`],
  },
  [
    ['both run', seen(secure('cp-1', serverAndKubelet(NEW, NEW), kubelet('healthy'))), 'done', 'is ready; Node'],
    ['one image is not sent', seen(secure('cp-1', serverAndKubelet(OLD, OLD))), 'pending', `specify ${KUBELET}`],
    ['the pod is old', seen(secure('cp-1', serverAndKubelet(OLD, NEW), kubelet('healthy'))), 'pending', 'to start'],
    ['the kubelet fails', seen(secure('cp-1', serverAndKubelet(OLD, NEW), kubelet('unhealthy'))), 'pending', 'healthy'],
  ],
);

testAdmit(upgradeKubernetes, { part: 'kubelet', version: NEW }, [
  ['an API server is a patch behind', seen(secure('cp-1', RUNNING), secure('cp-2', server(NEW, OLD))), 'go'],
  ['an API server is a minor behind', seen(secure('cp-1', RUNNING), secure('cp-2', server(NEW, 'v1.35.4'))), 'on cp-2'],
  ['it runs', seen(secure('cp-1', RUNNING)), 'go'],
  ['it reboots', seen(secure('cp-1', stage('rebooting'))), 'to be running'],
  ['it is away', seen(away('cp-1')), 'to answer'],
]);
