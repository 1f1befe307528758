/** Creates the objects of Talos' built-in manifests (kube-proxy, CoreDNS, flannel, their roles) that somebody has deleted. */
import { restoreObjects } from '../../../kubernetes/bootstrap-manifests.ts';
import { readBootstrapManifests } from '../../../observe/facts/bootstrap-manifests.ts';
import { valueOf, type Observation } from '../../../observe/facts/observation.ts';
import { replacesCni, affectsTalosManifests } from '../../../observe/machine-config/kubernetes-images.ts';
import { byRule } from '../../../reference/rules/rules.ts';
import type { Finding } from '../../../spec/finding.ts';
import { controlPlanes } from '../../../spec/model.ts';
import { openNode } from '../../core/step/change-node.ts';
import type { Draft } from '../../core/step/draft.ts';
import { ESTIMATES_MS } from '../../core/step/estimates.ts';
import type { ActionOutcome, StepContext } from '../../core/step/step-context.ts';
import { defineStep, done, due, pending, type Judgement } from '../../core/step/step-kind.ts';
import type { ClusterStep, Texts } from '../../core/step/step.ts';

type RestoreStep = ClusterStep<{ objects: Texts }>;

export const restoreManifests = defineStep<RestoreStep>({
  kind: 'restore-manifests',
  scope: 'control-planes',
  reads: ['stage'],
  readsKubernetes: true,
  readsManifests: true,
  deadlineMs: 10 * 60_000,
  traits: () => ({ isRoutine: true, affectsTraffic: true }),
  outcome: ({ args }) => ({
    change: 'add',
    goal: 'restore objects from the Talos manifests',
    does: [`restore ${args.objects.join(', ')}`],
  }),
  describe: ({ args }) => `restore ${args.objects.join(', ')} from the Talos manifests`,
  judge,
  action: { run },
});

const LEFTOVER_PROXY: Finding = {
  ...byRule('manifest-stays'),
  message: 'kube-proxy is disabled in the config, which is not in effect until its DaemonSet is deleted',
  hint: 'Once another component routes Service traffic, run `ichor kubectl -- -n kube-system delete daemonset/kube-proxy`.',
};

export function planManifestRestore(draft: Draft): readonly Finding[] {
  const { observation } = draft.input;
  const { missingObjects, hasLeftoverProxy, flannel } = observation;

  // A move away from flannel deletes such objects on purpose.
  if (flannel?.kind === 'read') return [];
  if (missingObjects?.kind === 'unread') {
    const message = `Ichor cannot tell whether the cluster has all objects of the Talos manifests: ${missingObjects.why}`;
    return [{ ...byRule('effect-unread'), message }];
  }

  const missing = (missingObjects?.value ?? []).map(({ object, manifest }) => ({
    object,
    why: whyLeftDeleted(manifest, observation),
  }));
  const objects = missing.flatMap(({ object, why }) => (why === undefined ? object : []));

  if (objects.length > 0)
    restoreManifests.add(draft, {
      args: { objects },
      because: `the cluster lacks ${objects.join(', ')}`,
      impact: 'live',
      waitingFor: 'the objects to be created',
      estimateMs: ESTIMATES_MS.apply,
    });

  const left = missing.flatMap(({ object, why }): readonly Finding[] =>
    why === undefined
      ? []
      : [
          {
            ...byRule('manifest-deleted'),
            subject: object,
            message: `${object} from the Talos manifests is missing, and Ichor does not restore it: ${why}`,
            hint: 'If the object was deleted on purpose, disable its component in the cluster file. Otherwise `ichor talosctl CONTROL_PLANE -- get manifests -o yaml` has its definition.',
          },
        ],
  );

  return hasLeftoverProxy === true ? [LEFTOVER_PROXY, ...left] : left;
}

/** People delete flannel and kube-proxy when they move to another CNI. Bringing them back would break the pod network. */
function whyLeftDeleted(manifest: string, { platform, nodes }: Observation): string | undefined {
  const configs = nodes.flatMap(({ facts }) => valueOf(facts.config) ?? []);
  if (configs.some(({ differences }) => differences.some((one) => affectsTalosManifests(one) || replacesCni(one))))
    return 'the file changes these manifests, and the nodes do not have that change yet';
  if (!['05-flannel', '10-kube-proxy'].includes(manifest)) return undefined;
  if (platform?.kind !== 'read') return 'Ichor could not read which CNI runs';

  const other = platform.value.networkAgents.find(({ product, object, isIchors }) =>
    manifest === '05-flannel' ? object !== 'DaemonSet kube-system/kube-flannel' : product !== 'flannel' && !isIchors,
  );
  return other && `${other.product} runs in the cluster, and may have replaced it`;
}

/** Checks only that the objects exist. The run's final health check waits for their pods. */
function judge({ args }: RestoreStep, { manifests }: Observation): Judgement {
  if (manifests?.kind !== 'read')
    return pending(`the objects of the Talos manifests (${manifests?.why ?? 'not read'})`);
  const left = manifests.value.filter(({ object, state }) => state === 'absent' && args.objects.includes(object));
  return left.length > 0
    ? due(`${left.map(({ object }) => object).join(', ')} to be created`)
    : done(`the cluster has ${args.objects.join(', ')}`);
}

async function run({ args }: RestoreStep, context: StepContext): Promise<ActionOutcome> {
  const server = context.kubernetes?.()?.objects;
  if (server === undefined) return { kind: 'retry', why: 'the Kubernetes API to answer' };

  for (const { name } of controlPlanes(context.cluster)) {
    const node = await openNode(name, context);
    const manifests = node === undefined ? [] : await readBootstrapManifests(node.session, node.options);
    if (manifests.length === 0) continue;
    await restoreObjects(server, manifests, args.objects, { signal: context.signal });
    return { kind: 'accepted' };
  }

  return { kind: 'retry', why: 'a control plane to report its manifests' };
}
