/** Tests whether a node still resolves images through its registries and mirrors. */
import { NODE_IMAGES } from '../../kubernetes/kinds/cluster.ts';
import { getKind } from '../../kubernetes/kinds/kind.ts';
import type { Pod } from '../../kubernetes/kinds/pods.ts';
import type { ObjectServer } from '../../kubernetes/port.ts';
import { pullPod } from './manifests.ts';
import type { ProbeObjects } from './objects.ts';
import { runPods, stateOf, type ProbeSetting } from './pods.ts';

export interface PullTest {
  readonly node: string;
  readonly registry: string;
  /** The reference, with a digest. */
  readonly image: string;
}

export interface PullResult extends PullTest {
  readonly error: string | undefined;
}

const MAX_REGISTRIES = 8;

/** Chooses the smallest image of each registry that the Node has one from. */
export async function choosePulls(
  server: ObjectServer,
  node: string,
  signal: AbortSignal,
): Promise<readonly PullTest[]> {
  const found = await getKind(server, NODE_IMAGES, { name: node }, { signal });
  const images = (found?.status.images ?? [])
    .toSorted((one, other) => other.sizeBytes - one.sizeBytes)
    .flatMap(({ names }) => names.find((name) => name.includes('@')) ?? []);
  const smallest = new Map(images.map((image) => [image.split('/')[0] ?? '', image]));

  return [...smallest].slice(0, MAX_REGISTRIES).map(([registry, image]) => ({ node, registry, image }));
}

/** Leaves out a test without a verdict: its pod did not get as far as the pull, or the registry limits its rate. */
export async function runPulls(
  probe: ProbeSetting,
  objects: ProbeObjects,
  tests: readonly PullTest[],
): Promise<readonly PullResult[]> {
  const manifests = tests.map(({ node, image }, index) => pullPod(probe, node, index, image));
  const pods = await runPods(probe, objects, manifests, hasStarted);

  return tests.flatMap((test, index): readonly PullResult[] => {
    const pod = pods[index];
    if (pod === undefined) return [];

    const { reason = '', message = reason } = stateOf(pod)?.waiting ?? {};
    if (/ErrImagePull|ImagePullBackOff|RegistryUnavailable/.test(reason))
      return /too ?many ?requests|QPS exceeded/i.test(message) ? [] : [{ ...test, error: message }];

    const hasPulled = hasStarted(pod) || /Container(Config)?Error/.test(reason);
    return hasPulled ? [{ ...test, error: undefined }] : [];
  });
}

function hasStarted({ status }: Pod): boolean {
  return status.phase !== '' && status.phase !== 'Pending';
}
