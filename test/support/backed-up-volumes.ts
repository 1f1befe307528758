/** A simulated cluster with the feature `volume-backup`, and what local-path, an application and the CronJob controller would do in it. */
import { at } from '../talos/lab/facts.ts';
import { FILE } from './edited-cluster.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from './example-world.ts';
import { runVolumeTask } from '../../src/lifecycle/core/step/volume-task.ts';
import { sleep } from '../../src/base/system.ts';
import { machineOf, updateMachine } from '../../src/sim/machine/turn.ts';
import { filesBelow, replaceFolder } from '../../src/sim/machine/written-files.ts';

const VOLUME = '/var/mnt/local-path-provisioner';

export function fileWithBackups(options = '', base: string = FILE): string {
  return `${base}
backup: { to: s3://backups/home }
features: { local-path: { install: true }, volume-backup: { install: true, ${options} } }
`;
}

export async function backedUpWorld(text = fileWithBackups(), options: WorldOptions = {}): Promise<OperatorWorld> {
  const world = await operatorWorld(text, options);
  const { exit, message } = await world.apply();
  if (exit !== 0) throw new Error(message);

  return world;
}

export function filesIn(world: OperatorWorld, node: string, folder: string): Readonly<Record<string, string>> {
  return world.simulation.act(node, (turn) => filesBelow(machineOf(turn), `${VOLUME}/${folder}`));
}

/** Gives the folder these files, and no others. */
export function setFiles(
  world: OperatorWorld,
  node: string,
  folder: string,
  files: Readonly<Record<string, string>>,
): void {
  world.simulation.act(node, (turn) =>
    updateMachine(turn, { writtenFiles: replaceFolder(machineOf(turn), `${VOLUME}/${folder}`, files) }),
  );
}

export function failStore({ simulation, cluster }: OperatorWorld, storeFailure: string | undefined): void {
  simulation.act(cluster.nodes[0]?.name ?? '', (turn) => void (turn.world = { ...turn.world, storeFailure }));
}

/** The Deployment `default/NAME` with a PVC of that name, bound to a folder on the node. Returns the folder's name. */
export function deployWithClaim(world: OperatorWorld, node: string, name: string, id = '1111'): string {
  const volumeName = `pvc-${id}`;
  const folder = `${volumeName}_default_${name}`;
  const metadata = { name, namespace: 'default' };
  const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: [node] }];
  const pod = {
    containers: [{ name, image: name }],
    tolerations: [{ key: 'node-role.kubernetes.io/control-plane', operator: 'Exists' }],
    volumes: [{ name: 'data', persistentVolumeClaim: { claimName: name } }],
  };

  world.put(`/api/v1/persistentvolumes/${volumeName}`, {
    metadata: { name: volumeName, annotations: { 'pv.kubernetes.io/provisioned-by': 'rancher.io/local-path' } },
    spec: {
      claimRef: metadata,
      hostPath: { path: `${VOLUME}/${folder}` },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
    },
  });
  world.put(`/api/v1/namespaces/default/persistentvolumeclaims/${name}`, { metadata, spec: { volumeName } });
  world.put(`/apis/apps/v1/namespaces/default/deployments/${name}`, {
    metadata,
    spec: { replicas: 2, template: { metadata: { labels: { app: name } }, spec: pod } },
  });

  return folder;
}

/** Starts the pod of the node's CronJob, and lets it end. */
export async function passNight(world: OperatorWorld, node: string): Promise<void> {
  const namespace = 'volume-backup';
  const name = `backup-${node}`;

  await world.withKubernetes(async ({ objects }) => {
    const cronJob = await objects.get({ apiVersion: 'batch/v1', plural: 'cronjobs', namespace, name });
    const { metadata, spec } = Object(at(cronJob, 'spec', 'jobTemplate', 'spec', 'template'));
    const place = { namespace, name: `${name}-${world.clock.now()}` };
    const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { ...metadata, ...place }, spec };

    await objects.apply({ apiVersion: 'v1', plural: 'pods', ...place }, pod, {
      manager: 'job-controller',
      force: true,
    });
    await sleep(world.clock, 10_000);
  });
}

/** Resolves with the reason if the task fails. */
export function runTask(world: OperatorWorld, task: Parameters<typeof runVolumeTask>[0]): Promise<string | undefined> {
  const { signal } = new AbortController();

  return world.withKubernetes((session) =>
    runVolumeTask(task, { kubernetes: () => session, clock: world.clock, signal }),
  );
}
