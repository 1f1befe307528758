/**
 * Renders charts where `helm` is not on the PATH: by a short-lived pod in the cluster, which needs neither a pod network nor rights there. It only
 * prints what the chart makes; Ichor applies that as it does with a Helm of its own.
 */
import { gunzipSync } from 'node:zlib';
import { renderDuration } from '../base/duration.ts';
import { IchorError } from '../base/errors.ts';
import { removeProof, runProof } from '../kubernetes/addons/proof.ts';
import { testPod } from '../kubernetes/addons/test-pod.ts';
import { map, text } from '../kubernetes/objects.ts';
import type { KubernetesSession, Manifest } from '../kubernetes/port.ts';
import { kubernetesYaml } from '../kubernetes/yaml.ts';
import { monotonic, sleep, withDeadline, type Clock } from '../base/system.ts';
import type { ChartOrder, ChartRenderer, RenderedChart } from './helm.ts';
import { RECORDS } from '../kubernetes/records.ts';

/** Reads a file by the Talos API; `node` is the name in Kubernetes. */
export type ReadNodeFile = (node: string, path: string) => Promise<string>;

export interface ClusterHelmOptions {
  readonly session: KubernetesSession;
  readonly clock: Clock;
  readonly image: string;
  readonly readNodeFile?: ReadNodeFile;
}

const NAME = RECORDS.helm.name;
const PLACE = { namespace: 'kube-system', name: NAME } as const;
/** Labels its objects. */
const PROOF = 'helm';
const PAUSE_MS = 2_000;
/** The pod's own deadline begins only when a kubelet starts it. */
const LONGEST_RENDER_MS = 15 * 60_000;
const LONGEST_REMOVAL_MS = 5_000;

export function createClusterHelm(options: ClusterHelmOptions): ChartRenderer {
  const { session, clock, image } = options;
  return {
    async render(order, signal) {
      const printed: { text?: string } = {};
      const proof = {
        name: PROOF,
        rounds: [() => [valuesOf(order)], () => [podOf(order, image)]],
        beforeRemoval: async () => {
          printed.text = await readLog(options, signal);
        },
      };
      const deadline = monotonic(clock) + LONGEST_RENDER_MS;
      try {
        for (;;) {
          const outcome = await runProof(session.objects, proof, signal);
          if (outcome.kind === 'proved') return readChart(printed.text ?? '', order.chart);
          if (outcome.kind === 'failed') throw cannotRender(order, outcome.why);
          if (monotonic(clock) >= deadline)
            throw cannotRender(order, `Ichor waited ${renderDuration(LONGEST_RENDER_MS)} for ${outcome.waitingFor}`);
          await sleep(clock, PAUSE_MS, signal);
        }
      } catch (reason) {
        if (signal.aborted || monotonic(clock) >= deadline) await removeValues(session, clock);
        throw reason;
      }
    },
  };
}

/**
 * A kubelet with `rotate-server-certificates` serves no logs until its certificate is approved, and the approver needs the pod network that this
 * chart may bring. Talos can read the same log from the node's disk.
 */
async function readLog({ session, readNodeFile }: ClusterHelmOptions, signal: AbortSignal): Promise<string> {
  try {
    return await session.podLog(PLACE, { signal, timeoutMs: 60_000 });
  } catch (reason) {
    const pod = await session.objects.get({ apiVersion: 'v1', plural: 'pods', ...PLACE }, { signal });
    const node = pod && text(map(pod, 'spec'), 'nodeName');
    if (pod === undefined || node === undefined || readNodeFile === undefined) throw reason;
    return outputIn(
      await readNodeFile(node, `/var/log/pods/${PLACE.namespace}_${NAME}_${pod.metadata.uid}/test/0.log`),
    );
  }
}

/** Each line of a CRI log is `TIME STREAM TAG TEXT`. A long line comes in parts with the tag P, and ends with the tag F. */
function outputIn(log: string): string {
  const parts = [...log.matchAll(/^\S+ stdout ([PF]) (.*)$/gm)];
  return parts.map(([, tag, part = '']) => (tag === 'F' ? `${part}\n` : part)).join('');
}

function cannotRender({ chart }: ChartOrder, why: string): IchorError {
  return new IchorError('failed', `a pod in the cluster could not render the chart ${chart}: ${why}`, {
    hint: 'Check version and values, and whether the nodes reach the repository. With Helm 3.14 or later on the PATH it is rendered here.',
  });
}

/** A person who ends the command may never run it again. */
async function removeValues({ objects }: KubernetesSession, clock: Clock): Promise<void> {
  const deadline = withDeadline(clock, LONGEST_REMOVAL_MS);
  await removeProof(objects, PROOF, deadline.signal).catch(() => undefined);
  deadline.dispose();
}

/** Secrets may be among them. */
function valuesOf({ values }: ChartOrder): Manifest {
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: PLACE,
    data: { 'values.yaml': Buffer.from(kubernetesYaml(values)).toString('base64') },
  };
}

function podOf(order: ChartOrder, image: string): Manifest {
  const env = Object.entries(helmVariables(order)).map(([name, value]) => ({ name, value }));
  return testPod({
    name: NAME,
    image,
    script: HELM_SCRIPT,
    spec: {
      // It runs before there is a pod network, and resolves names as its node does.
      hostNetwork: true,
      dnsPolicy: 'Default',
      volumes: [{ name: 'values', secret: { secretName: NAME } }],
    },
    container: { env, volumeMounts: [{ name: 'values', mountPath: '/values', readOnly: true }] },
  });
}

export function helmVariables(order: ChartOrder): Readonly<Record<string, string>> {
  const { chart, repository = '', version = '', release, namespace, kubernetes, apiVersions } = order;
  return {
    CHART: chart,
    REPOSITORY: repository,
    VERSION: version,
    RELEASE: release,
    NAMESPACE: namespace,
    KUBERNETES: kubernetes,
    APIS: apiVersions.join(' '),
    VALUES: '/values/values.yaml',
    HOME: '/tmp',
  };
}

/** Packed, so that a large chart does not end in the rotation of logs; Helm's own warnings would mix with it otherwise. */
export const HELM_SCRIPT = `cd "$(mktemp -d)"
(
  set -e
  set --
  [ -z "$REPOSITORY" ] || set -- "$@" --repo "$REPOSITORY"
  [ -z "$VERSION" ] || set -- "$@" --version "$VERSION"
  helm pull "$CHART" "$@" --destination .
  chart=$(ls ./*.tgz)
  set -- template "$RELEASE" "$chart" --namespace "$NAMESPACE" --include-crds --skip-tests --kube-version "$KUBERNETES" --values "$VALUES"
  for api in $APIS; do set -- "$@" --api-versions "$api"; done
  helm "$@" > 1
  helm "$@" > 2
  helm show chart "$chart" > 3
  helm show values "$chart" > 4
) > log 2>&1
[ $? = 0 ] || { tail -c 1500 log; exit 1; }
for part in 1 2 3 4; do gzip -c $part | base64 | tr -d '\\n'; echo; done`;

export function readChart(printed: string, chart: string): RenderedChart {
  const [first, second, metadata, defaults] = printed
    .trim()
    .split('\n')
    .map((line) => gunzipSync(Buffer.from(line, 'base64')).toString('utf8'));
  if (first === undefined || second === undefined || metadata === undefined || defaults === undefined)
    throw new IchorError('failed', `the pod that rendered the chart ${chart} has not printed all of it`, {
      hint: 'Run it again.',
    });
  return { manifests: [first, second], metadata, defaults };
}
