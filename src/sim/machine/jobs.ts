/** The action that runs when each of a machine's jobs completes. */
import { claimSharedAddress } from '../cluster/kube-vip.ts';
import { setHealth, setService } from './services.ts';
import { loadConfigFromCommandLine } from './acquire.ts';
import { secureApi } from './boot.ts';
import { revertTrial } from './apply.ts';
import {
  checkEtcd,
  etcdDirectoryCreated,
  etcdImageOf,
  etcdImagePulled,
  etcdStarted,
  isEtcdImagePulled,
  joinEtcd,
  promoteLearner,
} from './etcd.ts';
import { recordStart, replaceChangedPods, restartChanged } from './follow-config.ts';
import { finishInstall, installerFailed } from './install.ts';
import {
  bootInstalled,
  bootKernel,
  enterMaintenance,
  loadStoredConfig,
  restartMachine,
  wipeAndRestart,
} from './power.ts';
import { finishInstaller } from './lifecycle-installer.ts';
import {
  apiServerReady,
  claimVip,
  storePulledImage,
  nodeNetworkReady,
  nodeRegistered,
  staticPodStarted,
} from './reconcile.ts';
import { abortReset, failBoot, finishDrain, finishSequence, revertUpgrade } from './sequences.ts';
import { kubeletStarted } from './kubelet.ts';
import { isEphemeralReady, settleVolumes } from './volumes.ts';
import { endJob, machineOf, runOf, startJob, updateRun, type Turn } from './turn.ts';
import { crashService } from './crash-loop.ts';
import { wrongRuntimeValue } from './wrong-values.ts';
import { handleBootstrapRequest } from './etcd-controllers.ts';
import { TPM_LOCK_CONDITION } from '../../catalog/tpm-lock.ts';
import { waitsForTpmLock } from './tpm-lock.ts';

/** Ends the job and runs its action. */
export function finishJob(turn: Turn, job: string): void {
  endJob(turn, job);
  const action = ACTIONS[job];
  if (action === undefined) return;
  if (job === 'kernel' || job === 'kexec-kernel' || machineOf(turn).run !== undefined) action(turn);
}

const TIME_RETRY_MS = 6_000;

const ACTIONS: Readonly<Record<string, (turn: Turn) => void>> = {
  kernel: bootKernel,
  'kexec-kernel': bootInstalled,
  maintenance: enterMaintenance,
  'wipe-boot': wipeAndRestart,
  'command-line': loadConfigFromCommandLine,
  'load-config': loadStoredConfig,
  'secure-api': secureApi,
  install: finishInstall,
  'install-failed': installerFailed,
  // `reconcile` decides whether to retry the install.
  'install-again': () => {},
  installer: finishInstaller,
  kexec: (turn) => restartMachine(turn, true),
  'panic-reboot': (turn) => {
    revertUpgrade(turn);
    restartMachine(turn, false);
  },
  'boot-failed': (turn) => failBoot(turn, machineOf(turn).bootError?.message),
  'boot-timeout': (turn) => failBoot(turn, 'context deadline exceeded'),
  'api-gone': (turn) => updateRun(turn, { api: { kind: 'down' }, apiGeneration: runOf(turn).apiGeneration + 1 }),
  drain: finishDrain,
  'sequence-end': finishSequence,
  'leave-failed': abortReset,
  'end-trial': revertTrial,
  trustd: (turn) => {
    if (runOf(turn).lacksTime === true) return startJob(turn, 'trustd', TIME_RETRY_MS);
    setService(turn, 'trustd', 'Running', 'Started task trustd (PID 144) for container trustd');
    setHealth(turn, 'trustd', { healthy: true });
  },
  volumes: settleVolumes,
  cri: (turn) => {
    // CRI waits for EPHEMERAL. `reconcile` restarts this job once the volume is ready.
    if (!isEphemeralReady(machineOf(turn))) return;

    if (waitsForTpmLock(machineOf(turn)))
      return setService(turn, 'cri', 'Waiting', `Waiting for ${TPM_LOCK_CONDITION}`);

    const { config, version } = runOf(turn);
    const lastLog = config && wrongRuntimeValue(config.facts, version.text);
    recordStart(turn, 'cri');
    if (lastLog !== undefined)
      return crashService(turn, { id: 'cri', job: 'cri', lastLog, health: 'connection refused' });

    setService(turn, 'cri', 'Running', 'Process Process(["/bin/containerd"]) started with PID 85');
    setHealth(turn, 'cri', { healthy: true });
  },
  'kubelet-pull': (turn) => {
    storePulledImage(turn, runOf(turn).config?.facts.images.kubelet ?? 'kubelet');
    setService(turn, 'kubelet', 'Running', 'Started task kubelet (PID 201) for container kubelet');
    updateRun(turn, { kubelet: 'running' });
    recordStart(turn, 'kubelet');
    startJob(turn, 'kubelet', turn.latencies.kubelet);
  },
  'follow-config': restartChanged,
  'follow-pods': replaceChangedPods,
  'api-ready': apiServerReady,
  kubelet: kubeletStarted,
  'etcd-pull': (turn) => {
    if (!isEtcdImagePulled(turn)) return;
    storePulledImage(turn, etcdImageOf(turn));
    etcdImagePulled(turn);
  },
  'etcd-bootstrap': handleBootstrapRequest,
  'etcd-directory': etcdDirectoryCreated,
  'etcd-start': etcdStarted,
  'etcd-health': checkEtcd,
  'etcd-join': joinEtcd,
  'etcd-promote': promoteLearner,
  'kube-apiserver': (turn) => staticPodStarted(turn, 'kube-apiserver'),
  'kube-controller-manager': (turn) => staticPodStarted(turn, 'kube-controller-manager'),
  'kube-scheduler': (turn) => staticPodStarted(turn, 'kube-scheduler'),
  'vip-claim': claimVip,
  'kube-vip': claimSharedAddress,
  // The reconcile that follows every job publishes the CA.
  'restored-lease': () => undefined,
  'node-register': nodeRegistered,
  cni: nodeNetworkReady,
};
