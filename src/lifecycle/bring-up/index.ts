/** Installs machines, bootstraps etcd, and waits for nodes to join. Other folders import only this entry. */
import type { StepDefinition } from '../core/step/step-kind.ts';
import { applyConfig } from './steps/apply-config.ts';
import { bootstrapEtcd } from './steps/bootstrap-etcd.ts';
import { joinEtcd } from './steps/join-etcd.ts';
import { kubernetesApi } from './steps/kubernetes-api.ts';
import { leaveEtcd } from './steps/leave-etcd.ts';
import { nodeReady } from './steps/node-ready.ts';
import { reachNode } from './steps/reach-node.ts';
import { reboot } from './steps/reboot.ts';
import { resetEtcd } from './steps/reset-etcd.ts';
import { restartEtcd } from './steps/restart-etcd.ts';
import { restartKubelet } from './steps/restart-kubelet.ts';
import { waitConfigured } from './steps/wait-configured.ts';

export { assertBootable, installerIn, secureBootFindings } from './secure-boot.ts';
export { planArrival } from './arrival.ts';
export { formerDataFindings, withFormerData } from './lost-data.ts';
export { bootMediaFindings, refuseUselessMedia, resetMediaFindings } from './boot-media.ts';
export { etcdVolumes } from './etcd-checks.ts';
export { mayClusterExist } from './existing-cluster.ts';
export { emptyEndpointFindings, moveEndpointHint, onlyWayToEtcd } from './joins-at-endpoint.ts';
export { newClusterFindings } from './kept-machines.ts';
export { installDiskFindings, observationFindings } from './machine-checks.ts';
export { mediumFindings, nextMedium, outdatedMediaFindings, staleMediaAdvice } from './next-medium.ts';
export { noTimeFindings } from './no-time.ts';
export { planBringUp } from './plan-bring-up.ts';
export { applyConfig, configToInstall, validateInstall } from './steps/apply-config.ts';
export { admitBootstrap, bootstrapEtcd, bootstrapOnce, type BootstrapArguments } from './steps/bootstrap-etcd.ts';
export { joinEtcd } from './steps/join-etcd.ts';
export { kubernetesApi } from './steps/kubernetes-api.ts';
export { nodeReady, type JoinArguments } from './steps/node-ready.ts';
export { reachNode } from './steps/reach-node.ts';
export { resetEtcd } from './steps/reset-etcd.ts';
export { planKubeletRestarts } from './steps/restart-kubelet.ts';

export const BRING_UP_STEPS: readonly StepDefinition[] = [
  applyConfig,
  bootstrapEtcd,
  joinEtcd,
  kubernetesApi,
  leaveEtcd,
  nodeReady,
  reachNode,
  reboot,
  resetEtcd,
  restartEtcd,
  restartKubelet,
  waitConfigured,
];
