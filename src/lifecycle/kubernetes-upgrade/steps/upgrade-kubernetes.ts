/**
 * Upgrades one Kubernetes component on one node, and waits until the new version runs and is healthy. The API servers go first, since no
 * component may be newer than they are.
 */
import { IchorError } from '../../../base/errors.ts';
import { shellWord } from '../../../base/shell-word.ts';
import { imageVersion } from '../../../catalog/kubernetes-upgrade.ts';
import { compareVersions } from '../../../catalog/version.ts';
import type { KubernetesComponentState } from '../../../observe/facts/kubernetes-components.ts';
import { nodeIn, valueOf, type NodeObservation, type Observation } from '../../../observe/facts/observation.ts';
import {
  isImageOf,
  kubernetesImages,
  withImage,
  type ImageComponent,
} from '../../../observe/machine-config/kubernetes-images.ts';
import { sendPlannedChanges } from '../../config/index.ts';
import { changeNode, renderedConfig, type OpenNode } from '../../core/step/change-node.ts';
import { NO_OUTCOME, type Outcome } from '../../core/step/outcome.ts';
import { judgeRestarts, RESTART_FACTS } from '../../core/step/restarts.ts';
import type { StepContext } from '../../core/step/step-context.ts';
import { defineStep, done, due, GO, pending, wait, type Admission, type Judgement } from '../../core/step/step-kind.ts';
import type { NodeStep, Texts } from '../../core/step/step.ts';
import { detectDowngrade } from '../../core/step/traits.ts';

type ComponentStep = NodeStep<{
  part: ImageComponent;
  from: string;
  version: string;
  image: string;
  places: Texts;
  /** The config has the image, but the component does not report it yet. */
  isStarting?: true;
  /** A new kubelet may restart the static pods of its node. */
  hasApiServer?: true;
}>;

export const upgradeKubernetes = defineStep<ComponentStep>({
  kind: 'upgrade-kubernetes',
  scope: 'node-and-control-planes',
  reads: ['stage', 'etcd', 'kubernetesParts', 'kubernetesNode', ...RESTART_FACTS],
  readsOfOthers: ['kubernetesParts'],
  readsKubernetes: true,
  deadlineMs: 15 * 60_000,
  settles: (step, difference) => isImageOf(step.args.part, difference),
  sendsConfig: 'other',
  traits: ({ args }) => ({
    upgrades: 'kubernetes',
    precedesManifests: true,
    isRoutine: true,
    needsComponents: [args.part],
    sends: args.places,
    isOfStage: true,
    goesBack: detectDowngrade('Kubernetes', args.from, args.version),
  }),
  outcome,
  describe(step) {
    const { node } = step;
    const version = step.args.version;
    // kube-proxy runs in a DaemonSet, which is updated last.
    if (step.args.part === 'kube-proxy') return `set kube-proxy ${version} in the config of ${node}`;
    if (step.args.isStarting === true) return `wait for ${step.args.part} ${version} on ${node}`;
    if (step.args.from === version) return `run ${step.args.part} on ${node} from the image ${step.args.image}`;
    const verb = detectDowngrade('Kubernetes', step.args.from, version) === undefined ? 'upgrade' : 'downgrade';
    return `${verb} ${step.args.part} on ${node} from ${step.args.from} to ${version}`;
  },
  judge,
  action: {
    admit,
    run: (step, context) => changeNode(step, context, (node) => run(step, context, node)),
  },
});

function judge(step: ComponentStep, observation: Observation, before?: Observation): Judgement {
  const { node: name } = step;
  const [part, version, image] = [step.args.part, step.args.version, step.args.image];
  const node = nodeIn(observation, name);
  if (node?.reached.kind !== 'secure') return pending(`${name} to answer`);
  const { kubernetesParts } = node.facts;
  if (kubernetesParts.kind === 'unread')
    return pending(`${name} to report its Kubernetes components (${kubernetesParts.why})`);
  const seen = kubernetesParts.value.find((one) => one.name === part);
  if (seen === undefined) return pending(`${part} on ${name} to appear`);
  if (seen.wantedImage !== image) return due(`the config of ${name} to specify ${image}`);
  if (part === 'kube-proxy') return done(`its config specifies ${image}; the DaemonSet is updated later`);
  if (part !== 'kubelet') return judgePod(node, seen, { version, before });
  const kubelet = judgeKubelet(node, version);
  if (kubelet.kind !== 'done' || step.args.hasApiServer !== true) return kubelet;
  return judgeRestarts(node, { components: ['kube-apiserver'], before, evidence: kubelet.evidence });
}

/** An image pinned only by digest has no version to compare, so a restarted pod counts as enough. */
function judgePod(
  observed: NodeObservation,
  pod: KubernetesComponentState,
  { version, before }: { readonly version: string; readonly before: Observation | undefined },
): Judgement {
  const { node } = observed;
  const running = imageVersion(pod.runningImage ?? '');
  if (pod.runningImage === undefined || (running !== undefined && running !== version))
    return pending(`${pod.name} ${version} on ${node} to start`, failedStartHint(node, pod.name));
  if (pod.isReady === true)
    return judgeRestarts(observed, {
      components: restartedWith({ part: pod.name }),
      before,
      evidence: `${pod.name} ${version} runs and is ready`,
    });
  return pending(
    `${pod.name} on ${node} to be Ready${pod.why === undefined ? '' : ` (${pod.why})`}`,
    failedStartHint(node, pod.name),
  );
}

/** Changing the scheduler's or the kubelet's image also restarts the node's API server. */
export function restartedWith({
  part,
  hasApiServer,
}: Pick<ComponentStep['args'], 'part' | 'hasApiServer'>): readonly string[] {
  if (part === 'kube-proxy') return [];
  return part === 'kube-scheduler' || hasApiServer === true ? ['kube-apiserver', part] : [part];
}

function judgeKubelet({ node, facts }: NodeObservation, version: string): Judgement {
  const service = valueOf(facts.services)?.find(({ id }) => id === 'kubelet');
  const kubernetes = valueOf(facts.kubernetesNode);
  if (service?.state !== 'Running' || service.health !== 'healthy')
    return pending(
      `kubelet on ${node} to be healthy${service?.message === undefined ? '' : ` (${service.message})`}`,
      failedStartHint(node, 'kubelet'),
    );
  if (kubernetes?.kubelet !== version)
    return pending(`Node ${node} to report kubelet ${version}`, failedStartHint(node, 'kubelet'));
  if (!kubernetes.ready && !kubernetes.waitsForCni) return pending(`Node ${node} to be Ready`);
  return done(`Node ${node} runs kubelet ${version}${kubernetes.ready ? ' and is Ready' : ''}`);
}

function failedStartHint(node: string, component: string): string {
  return `The log shows why ${component} does not start: \`ichor logs ${shellWord(node)} ${component}\`. No later node was changed. Correct the file and run this again.`;
}

function admit(step: ComponentStep, observation: Observation): Admission {
  const node = nodeIn(observation, step.node);
  if (node?.reached.kind !== 'secure') return wait(`${step.node} to answer`);
  if (valueOf(node.facts.stage)?.stage !== 'running') return wait(`${step.node} to be running`);
  return GO;
}

async function run(step: ComponentStep, context: StepContext, node: OpenNode): Promise<void> {
  const component = step.args.part;
  if (component !== 'kube-apiserver') refuseIfApiServerIsOlder(step, context.observation);
  const rendered = renderedConfig(context, node.name);
  const last = kubernetesImages(rendered.config).get(component);
  const wanted = last === undefined ? rendered : withImage(rendered, last, step.args.image);
  await sendPlannedChanges(step, context, node, { wanted, restarts: restartedWith(step.args) });
}

function refuseIfApiServerIsOlder(step: ComponentStep, { nodes }: Observation): void {
  const version = step.args.version;
  const behind = nodes.find(({ facts }) => {
    const server = valueOf(facts.kubernetesParts)?.find(({ name }) => name === 'kube-apiserver');
    const running = imageVersion(server?.runningImage ?? '');
    return running !== undefined && compareVersions(running, version) < 0;
  });
  if (behind === undefined) return;
  throw new IchorError(
    'refused',
    `${step.args.part} on ${step.node} cannot be upgraded to ${version} yet: the API server on ${behind.node} is older, and no component may be newer than an API server`,
    { hint: 'Run the upgrade on all control planes: without `--node`, the API servers go first.' },
  );
}

function outcome({ args: { part, from, version, image, isStarting, hasApiServer } }: ComponentStep): Outcome {
  // kube-proxy runs in a DaemonSet, which the manifest sync updates.
  if (part === 'kube-proxy') return NO_OUTCOME;
  if (isStarting === true) return { does: [`wait for ${part}`] };
  if (from === version) return { does: [`restart ${part} with the image ${image}`] };
  const verb = detectDowngrade('Kubernetes', from, version) === undefined ? 'upgrade' : 'downgrade';
  return {
    change: 'upgrade',
    goal: `${verb} Kubernetes ${from} -> ${version}`,
    does: [
      `${verb} ${part === 'kubelet' ? 'the kubelet' : 'the control plane'}${hasApiServer === true ? ' (may restart the API server)' : ''}`,
    ],
  };
}
