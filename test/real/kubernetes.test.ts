/**
 * What Ichor does with Kubernetes, in one real cluster: etcd, kube-apiserver, its controllers and its scheduler, with Nodes and pods that kwok keeps alive.
 */
import { afterAll } from 'vitest';
import { describeEvictions } from '../contract/kubernetes/evictions.ts';
import { describeOwnership } from '../contract/kubernetes/kubernetes-ownership.ts';
import { describeWire } from '../contract/kubernetes/kubernetes-wire.ts';
import { wallClock } from '../../src/base/system.ts';
import { real } from '../support/real.ts';
import { startRealKubernetes } from '../support/real-kubernetes.ts';
import { describeArgoCd } from './kubernetes/argocd.ts';
import { describeBeforeUpgrade } from './kubernetes/before-upgrade.ts';
import { describeCilium } from './kubernetes/cilium.ts';
import { describeDoctor } from './kubernetes/doctor.ts';
import { describeDrain } from './kubernetes/drain.ts';
import { helmFor } from './kubernetes/helm-program.ts';
import { describeKinds } from './kubernetes/kinds.ts';
import { describeKubeVip } from './kubernetes/kube-vip.ts';
import { describeReaderRole } from './kubernetes/reader-role.ts';

const kubernetes = await startRealKubernetes();
const session = kubernetes?.session();
const helm = helmFor(kubernetes);
const underTest = session && { session, run: <T>(task: Promise<T>): Promise<T> => task };

afterAll(async () => {
  session?.close();
  await kubernetes?.close();
});

// First, while all pods are its own.
describeDrain(session);
if (session !== undefined) describeBeforeUpgrade(session);
// kwok would write another state into pods of a Node that exists.
describeEvictions('kube-apiserver', underTest && (() => ({ ...underTest, node: 'no-node' })));
describeOwnership('kube-apiserver', underTest && (() => underTest));
describeWire('kube-apiserver', kubernetes && { ...kubernetes, clock: wallClock });
describeKubeVip(session);
describeCilium(session && helm && { session, helm });
describeArgoCd(session);
describeKinds(session, real('flux'));
if (kubernetes !== undefined) describeReaderRole(kubernetes);
// Last, since it breaks admission and discovery for a while.
if (session !== undefined) describeDoctor(session);
