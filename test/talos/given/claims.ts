/** Checks that the files on a claim outlive what a run on given machines does to its nodes. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { podImages } from '../../../src/addons/pod-images.ts';
import type { Cluster } from '../../../src/spec/model.ts';
import { at, isReady, listAt } from '../shared/fields.ts';
import type { Witnessed } from './stack.ts';

/** Each of these features has a StorageClass of its own name. */
export function storageClasses({ features }: Cluster): readonly string[] {
  return features.map(({ name }) => name).filter((name) => name === 'local-path' || name === 'longhorn');
}

const NAMESPACE = 'kube-system';
const PODS = `/api/v1/namespaces/${NAMESPACE}/pods`;
const DEPLOYMENTS = `/apis/apps/v1/namespaces/${NAMESPACE}/deployments`;
const CLAIMS = `/api/v1/namespaces/${NAMESPACE}/persistentvolumeclaims`;

/** A pod that runs `script` with the claim at /data. */
interface Task {
  readonly name: string;
  readonly claim: string;
  readonly script: string;
}

/** Writes a file to a new claim, reboots the node on which a pod has it mounted, and reads the file again. Resolves with that node. */
export async function rebootWithClaim(stage: Witnessed, storageClassName: string): Promise<string> {
  const text = randomUUID();
  const claim = 'tested';
  const holder = `${DEPLOYMENTS}/volume-holder`;

  // An interrupted run may have left them.
  await removeAll(stage, holder, `${PODS}/volume-writer`, `${PODS}/volume-reader`, `${CLAIMS}/${claim}`);
  await createClaim(stage, claim, storageClassName);
  await runPod(stage, { name: 'volume-writer', claim, script: `echo ${text} >/data/note && sync` });

  const node = await keepRunning(stage, { name: 'volume-holder', claim, script: 'sleep 86400' });
  await stage.cluster.reboot(stage.witness, node);
  await removeAll(stage, holder);

  await runPod(stage, { name: 'volume-reader', claim, script: `grep ${text} /data/note` });
  await removeAll(stage, `${CLAIMS}/${claim}`);

  return node;
}

/** Only the first pod writes this line, so a log that was lost and begun anew lacks it. */
const FIRST_LINE = 'begun';
const LOG = { claim: 'written', counter: 'volume-counter', opener: 'volume-opener', checker: 'volume-checker' };
const COUNT = 'while :; do echo $(($(wc -l </data/log) + 1)) >>/data/log; sync; sleep 1; done';
const CHECK_SUM = `lines=$(wc -l </data/log) && test $lines -gt 1 && test "$(sha256sum </data/log)" = "$( (echo ${FIRST_LINE}; seq 2 $lines) | sha256sum)"`;

/** Starts a pod that appends the number of each line to a log, once a second. Resolves with its node. */
export async function startWriter(stage: Witnessed, storageClassName: string): Promise<string> {
  const { claim, counter, opener } = LOG;

  await removeAll(stage, `${DEPLOYMENTS}/${counter}`, `${PODS}/${opener}`, `${CLAIMS}/${claim}`);
  await createClaim(stage, claim, storageClassName);
  await runPod(stage, { name: opener, claim, script: `echo ${FIRST_LINE} >/data/log && sync` });

  return keepRunning(stage, { name: counter, claim, script: COUNT });
}

/** Stops the writer, and compares the checksum of its log with that of the lines that it should have. */
export async function assertLogIsWhole(stage: Witnessed): Promise<void> {
  const { claim, counter, checker } = LOG;

  // A run that is resumed after the writer's end finds only the claim.
  if ((await stage.witness.get(`${DEPLOYMENTS}/${counter}`)) !== undefined) await awaitReadyPod(stage, counter);
  await removeAll(stage, `${DEPLOYMENTS}/${counter}`, `${PODS}/${checker}`);
  await stage.cluster.eventually(async () => assert.deepEqual(await podsOf(stage, counter), []));

  await runPod(stage, { name: checker, claim, script: CHECK_SUM });
}

function createClaim({ witness }: Witnessed, name: string, storageClassName: string): Promise<void> {
  return witness.put(`${CLAIMS}/${name}`, {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name, namespace: NAMESPACE },
    spec: { storageClassName, accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '100Mi' } } },
  });
}

/** Keeps the claim mounted, as an application does. Resolves with the pod's node. */
async function keepRunning(stage: Witnessed, task: Task): Promise<string> {
  const { name } = task;
  const labels = { app: name };

  await stage.witness.put(`${DEPLOYMENTS}/${name}`, {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name, namespace: NAMESPACE },
    spec: {
      replicas: 1,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: podSpecOf(stage, task) },
    },
  });

  return awaitReadyPod(stage, name);
}

function awaitReadyPod(stage: Witnessed, app: string): Promise<string> {
  return stage.cluster.eventually(async () => {
    const pod = (await podsOf(stage, app)).find(isReady);
    assert.ok(pod !== undefined, `no pod of ${app} is ready`);

    return String(at(pod, 'spec', 'nodeName'));
  });
}

async function podsOf({ witness }: Witnessed, app: string): Promise<readonly unknown[]> {
  return listAt(await witness.get(`${PODS}?labelSelector=app%3D${app}`), 'items');
}

async function runPod(stage: Witnessed, task: Task): Promise<void> {
  const { cluster, witness } = stage;
  const { name, script } = task;
  const path = `${PODS}/${name}`;
  const spec = { ...podSpecOf(stage, task), restartPolicy: 'Never' };

  await witness.put(path, { apiVersion: 'v1', kind: 'Pod', metadata: { name, namespace: NAMESPACE }, spec });

  const phase = await cluster.eventually(async () => {
    const current = String(at(await witness.get(path), 'status', 'phase'));
    assert.ok(current === 'Succeeded' || current === 'Failed', `the pod ${name} is still ${current}`);

    return current;
  });

  assert.ok(phase === 'Succeeded', `\`${script}\` failed in the pod ${name}`);
  await removeAll(stage, path);
}

function podSpecOf({ cluster }: Witnessed, { claim, script }: Task): object {
  const image = podImages(cluster.file.cluster).test;
  const volumeMounts = [{ name: 'data', mountPath: '/data' }];

  return {
    terminationGracePeriodSeconds: 1,
    containers: [{ name: 'main', image, command: ['sh', '-c', script], volumeMounts }],
    volumes: [{ name: 'data', persistentVolumeClaim: { claimName: claim } }],
  };
}

async function removeAll({ cluster, witness }: Witnessed, ...paths: readonly string[]): Promise<void> {
  for (const path of paths) {
    if ((await witness.get(path)) === undefined) continue;

    await witness.remove(path);
    await cluster.eventually(async () => assert.ok((await witness.get(path)) === undefined, `${path} is not deleted`));
  }
}
