/** Scenarios on the real cluster. */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { runningCluster, startCluster, type RealCluster } from '../cluster/cluster.ts';
import { builtIchor } from '../cluster/folder.ts';
import { addressOf, VM } from '../cluster/site.ts';
import { commandOf } from '../shared/run.ts';
import { programWitness } from '../shared/witness.ts';
import type { Backend, Blueprint, Vm, Witness } from './backend.ts';

export async function openRealBackend(blueprint: Blueprint): Promise<Backend> {
  const { cluster } = await startCluster(blueprint);
  return backendOf(cluster, () => cluster.down());
}

/** Uses the cluster of `npm run talos -- up` as it is, and leaves it running. */
export async function attachRealBackend(): Promise<Backend> {
  builtIchor();
  return backendOf(runningCluster(), async () => undefined);
}

function backendOf(cluster: RealCluster, close: Backend['close']): Backend {
  let program = ['ichor'];
  return {
    useProgram: (script) => void (program = script === undefined ? ['ichor'] : [process.execPath, script]),
    folder: cluster.folder,
    machines: cluster,
    site: cluster,
    real: cluster,
    vm: vmOf(cluster),
    witness: witnessOf(cluster),
    ichor(args, onLine, computer) {
      const state = computer === undefined ? [] : ['env', `XDG_STATE_HOME=${join(cluster.folder, computer)}`];
      return commandOf(cluster.spawn([...state, ...program, ...args]), onLine);
    },
    wait: (ms) => wait(ms, undefined, { ref: false }),
    close,
  };
}

function vmOf(cluster: RealCluster): Vm {
  const kubectl = (...args: readonly string[]): Promise<string> =>
    cluster.output('kubectl', '--namespace=kube-system', ...args);
  const removeWriter = (...flags: readonly string[]): Promise<string> =>
    kubectl('delete', 'pod/writer', '--ignore-not-found', ...flags);
  const startWriter = async (folder: string, script: string, phase: string): Promise<void> => {
    const volumeMounts = [{ name: 'host', mountPath: folder }];
    const spec = {
      nodeName: VM.name,
      hostNetwork: true,
      containers: [{ name: 'writer', image: 'busybox', command: ['sh', '-c', script], volumeMounts }],
      volumes: [{ name: 'host', hostPath: { path: folder } }],
    };

    // An interrupted scenario may have left one.
    await removeWriter();
    await kubectl('run', 'writer', '--image=busybox', '--restart=Never', `--overrides=${JSON.stringify({ spec })}`);
    await kubectl('wait', 'pod/writer', `--for=jsonpath={.status.phase}=${phase}`, '--timeout=3m');
  };

  return {
    setFault: (fault) => cluster.vm.setFault(fault),
    chooseInBootMenu: (entry) => cluster.vm.chooseInBootMenu(entry),
    replaceSystemDisk: () => cluster.vm.replaceSystemDisk(),
    boots: () => readFileSync(cluster.consoleOf(VM.name), 'utf8').split('[initramfs] booting Talos').length - 1,
    isInstalling: async () =>
      (await cluster.output('timeout', '30', 'talosctl', '-n', addressOf(VM.name), 'processes')).includes(
        '/installer install',
      ),
    async createFile(path) {
      await startWriter(dirname(path), `echo written > ${path} && sync`, 'Succeeded');
      await removeWriter();
    },
    async failDataDisk(_, folder) {
      await startWriter(folder, `while true; do echo written > ${folder}/busy; sync; sleep 1; done`, 'Running');
      await cluster.vm.failDataDisk();
      await wait(15_000);
      await removeWriter('--force', '--grace-period=0');
    },
    fitBoard: (board) => cluster.vm.fitBoard(board),
    async startWithArgument(argument) {
      await Promise.all([cluster.vm.addBootArgument(argument), cluster.start(VM.name)]);
    },
  };
}

function witnessOf(cluster: RealCluster): Witness {
  const talosctl = (node: string, ...args: readonly string[]): Promise<string> =>
    cluster.output('timeout', '30', 'talosctl', '-e', cluster.addressOf(node), '-n', cluster.addressOf(node), ...args);
  const kubectl = (...args: readonly string[]): Promise<string> =>
    cluster.output('kubectl', '--request-timeout=20s', ...args);
  return programWitness({ talosctl, kubectl, addressOf: (node) => cluster.addressOf(node), folder: cluster.folder });
}
