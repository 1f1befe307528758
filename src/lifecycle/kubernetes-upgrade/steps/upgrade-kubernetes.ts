/** Upgrades Kubernetes components on one node with one config, and waits until the new versions run and are healthy. */
import { IchorError } from '../../../base/errors.ts';
import { shellWord } from '../../../base/shell-word.ts';
import { imageVersion } from '../../../catalog/kubernetes-upgrade.ts';
import { isAtLeastMinor, minorOf } from '../../../catalog/version.ts';
import type { KubernetesComponentState } from '../../../observe/facts/kubernetes-components.ts';
import { nodeIn, valueOf, type NodeObservation, type Observation } from '../../../observe/facts/observation.ts';
import {
  isImageOf,
  kubernetesImages,
  withImage,
  type ImageComponent,
} from '../../../observe/machine-config/kubernetes-images.ts';
import { withComponentImage, withoutRefused } from '../../../observe/machine-config/edit-components.ts';
import { sendPlannedChanges } from '../../config/index.ts';
import { changeNode, renderedConfig, type OpenNode } from '../../core/step/change-node.ts';
import { NO_OUTCOME, type Outcome } from '../../core/step/outcome.ts';
import { judgeRestarts, RESTART_FACTS } from '../../core/step/restarts.ts';
import type { StepContext } from '../../core/step/step-context.ts';
import {
  defineStep,
  done,
  due,
  GO,
  pending,
  sends,
  wait,
  type Admission,
  type Judgement,
  type Obstacle,
  type ObstacleContext,
} from '../../core/step/step-kind.ts';
import type { NodeStep, Step, Texts } from '../../core/step/step.ts';
import { detectDowngrade } from '../../core/step/traits.ts';
import { LATER_NODES_UNCHANGED } from '../../../base/no-change.ts';

type ComponentStep = NodeStep<{
  part: ImageComponent;
  from: string;
  version: string;
  image: string;
  /** Further components that change with the same config, and their images in the same order. */
  otherParts?: readonly ImageComponent[];
  otherImages?: Texts;
  places: Texts;
  /** The settings that change together with the images. */
  changes?: Texts;
  /** The arguments that lose what this version refuses, as `COMPONENT ARGUMENT`. The file's values come with the file's version. */
  drops?: Texts;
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
  settles: (step, difference) =>
    sends(step, difference) || partsOf(step.args).some((part) => isImageOf(part, difference)),
  sendsConfig: 'other',
  traits: ({ args }) => ({
    upgrades: 'kubernetes',
    precedesManifests: true,
    isRoutine: true,
    isRevertible: true,
    needsComponents: partsOf(args),
    restartsApiServer: restartedWith(args).includes('kube-apiserver'),
    sends: args.places,
    isOfStage: true,
    setsVersion: { product: 'Kubernetes', from: args.from, to: args.version },
    downgrade: detectDowngrade('Kubernetes', args.from, args.version),
  }),
  outcome,
  describe({ node, args }) {
    const { from, version } = args;
    const names = runningParts(args).join(', ');
    if (names === '') return `set kube-proxy ${version} in the config of ${node}`;
    if (args.isStarting === true) return `wait for ${names} ${version} on ${node}`;

    const settings = settingsOf(args).join(', ');
    const along = settings === '' ? '' : `: ${settings}`;
    if (from === version) return `run ${names} on ${node} from ${imagesText(args)}`;

    return `${verbOf(args)} ${names} on ${node} from ${from} to ${version}${along}`;
  },
  obstacles: (step, context) => (step.args.isStarting === true ? [] : obstacles(step, context)),
  judge,
  action: {
    admit,
    run: (step, context) => changeNode(step, context, (node) => run(step, context, node)),
  },
});

type Arguments = ComponentStep['args'];

interface Target {
  readonly part: ImageComponent;
  readonly image: string;
  readonly version: string;
}

function targetsOf({ part, image, version, otherParts = [], otherImages = [] }: Arguments): readonly Target[] {
  const others = otherParts.map((other, index) => {
    const own = otherImages[index] ?? '';
    return { part: other, image: own, version: imageVersion(own) ?? version };
  });
  return [{ part, image, version }, ...others];
}

export function partsOf(args: Arguments): readonly ImageComponent[] {
  return targetsOf(args).map(({ part }) => part);
}

/** Leaves out kube-proxy: it runs in a DaemonSet, which the manifest sync updates. */
function runningParts(args: Arguments): readonly ImageComponent[] {
  return partsOf(args).filter((part) => part !== 'kube-proxy');
}

/** Changing the scheduler's or the kubelet's image also restarts the node's API server. */
function restartedWith(args: Arguments): readonly string[] {
  const parts = runningParts(args);
  const restartsApi = parts.includes('kube-scheduler') || args.hasApiServer === true;
  return restartsApi ? [...new Set(['kube-apiserver', ...parts])] : parts;
}

function judge({ node: name, args }: ComponentStep, observation: Observation, before?: Observation): Judgement {
  const node = nodeIn(observation, name);
  if (node?.reached.kind !== 'secure') return pending(`${name} to answer`);

  const { kubernetesParts } = node.facts;
  if (kubernetesParts.kind === 'unread')
    return pending(`${name} to report its Kubernetes components (${kubernetesParts.why})`);

  const judgements: Judgement[] = [];
  for (const { part, image, version } of targetsOf(args)) {
    const seen = kubernetesParts.value.find((one) => one.name === part);
    if (seen === undefined) return pending(`${part} on ${name} to appear`);
    if (seen.wantedImage !== image) return due(`the config of ${name} to specify ${image}`);
    if (part === 'kubelet') judgements.push(judgeNode(node, version));
    else if (part !== 'kube-proxy') judgements.push(judgePod(name, seen, version));
  }

  if (judgements.length === 0) return done(`its config specifies ${args.image}; the DaemonSet is updated later`);

  // No pod starts without the kubelet, so its failure is named first.
  const kubelet = partsOf(args).includes('kubelet') ? checkKubeletHealthy(node) : undefined;
  const open = kubelet ?? judgements.find(({ kind }) => kind !== 'done');
  if (open !== undefined) return open;

  const evidence = judgements.flatMap((one) => (one.kind === 'done' ? one.evidence : [])).join('; ');
  const components = restartedWith(args).filter((part) => part !== 'kubelet');
  return components.length === 0 ? done(evidence) : judgeRestarts(node, { components, before, evidence });
}

/** An image pinned only by digest has no version to compare, so a restarted pod counts as enough. */
function judgePod(node: string, pod: KubernetesComponentState, version: string): Judgement {
  const running = imageVersion(pod.runningImage ?? '');
  if (pod.runningImage === undefined || (running !== undefined && running !== version))
    return pending(`${pod.name} ${version} on ${node} to start`, failedStartHint(node, pod.name));
  if (pod.isReady === true) return done(`${pod.name} ${version} runs and is ready`);

  return pending(
    `${pod.name} on ${node} to be Ready${pod.why === undefined ? '' : ` (${pod.why})`}`,
    failedStartHint(node, pod.name),
  );
}

function checkKubeletHealthy({ node, facts }: NodeObservation): Judgement | undefined {
  const service = valueOf(facts.services)?.find(({ id }) => id === 'kubelet');
  if (service?.state === 'Running' && service.health === 'healthy') return undefined;
  return pending(
    `kubelet on ${node} to be healthy${service?.message === undefined ? '' : ` (${service.message})`}`,
    failedStartHint(node, 'kubelet'),
  );
}

function judgeNode({ node, facts }: NodeObservation, version: string): Judgement {
  const kubernetes = valueOf(facts.kubernetesNode);
  if (kubernetes?.kubelet !== version)
    return pending(`Node ${node} to report kubelet ${version}`, failedStartHint(node, 'kubelet'));
  if (!kubernetes.ready && !kubernetes.waitsForCni) return pending(`Node ${node} to be Ready`);
  return done(`Node ${node} runs kubelet ${version}${kubernetes.ready ? ' and is Ready' : ''}`);
}

function failedStartHint(node: string, component: string): string {
  return `The log shows why ${component} does not start: \`ichor logs ${shellWord(node)} ${component}\`. ${LATER_NODES_UNCHANGED} Correct the file and run this again.`;
}

function admit(step: ComponentStep, observation: Observation): Admission {
  const node = nodeIn(observation, step.node);
  if (node?.reached.kind !== 'secure') return wait(`${step.node} to answer`);
  if (valueOf(node.facts.stage)?.stage !== 'running') return wait(`${step.node} to be running`);

  // If a config still has the older API server, waiting does not help, and `run` refuses.
  if (findSkew(step, observation, 'wantedImage') !== undefined) return GO;

  const skew = findSkew(step, observation, 'runningImage');
  return skew === undefined ? GO : wait(`the new API server on ${skew.server} to start`);
}

/** Finds an older API server that none of these steps upgrades, as when `--node` leaves it out. */
function obstacles(
  step: ComponentStep,
  { observation, steps }: Pick<ObstacleContext, 'observation' | 'steps'>,
): readonly Obstacle[] {
  const upgraded = new Set(steps.filter(upgradesApiServer).map(({ node }) => node));
  const nodes = observation.nodes.filter(({ node }) => !upgraded.has(node));
  const skew = findSkew(step, { ...observation, nodes }, 'wantedImage');
  if (skew === undefined) return [];

  return [
    {
      message: `${skew.part} on ${step.node} cannot be upgraded to ${skew.version} yet: the API server on ${skew.server} is older, and no component may be newer than an API server`,
      hint: 'Run the upgrade on all control planes. Without `--node`, Ichor upgrades the API servers first.',
    },
  ];
}

function upgradesApiServer(step: Step): boolean {
  return upgradeKubernetes.among([step]).some(({ args }) => partsOf(args).includes('kube-apiserver'));
}

async function run(step: ComponentStep, context: StepContext, node: OpenNode): Promise<void> {
  const [skew] = obstacles(step, { observation: context.observation, steps: [] });
  if (skew !== undefined)
    throw new IchorError('refused', skew.message, skew.hint === undefined ? {} : { hint: skew.hint });

  let wanted = renderedConfig(context, node.name);
  const lastImages = kubernetesImages(wanted.config);
  for (const { part, image } of targetsOf(step.args)) wanted = withImage(wanted, lastImages.get(part) ?? image, image);
  const edit = (config: string, talos: string): string => completed(config, step.args, talos);
  await sendPlannedChanges(step, context, node, { wanted, restarts: restartedWith(step.args), edit });
}

/** Makes the changes that are no difference from the file: it drops refused arguments, and sets the image of a component that changes its form. */
function completed(config: string, args: Arguments, talos: string): string {
  let edited = config;
  for (const { part, image, version } of targetsOf(args)) {
    const present = kubernetesImages(edited).get(part) ?? image;
    if (present !== image) edited = withComponentImage(edited, part, image, talos);
    const names = (args.drops ?? []).flatMap((drop) =>
      drop.startsWith(`${part} `) ? drop.slice(part.length + 1) : [],
    );
    if (names.length > 0) edited = withoutRefused(edited, { component: part, names, version, talos });
  }

  return edited;
}

function settingsOf({ changes = [], drops = [], version }: Arguments): Texts {
  return [...changes, ...drops.map((drop) => `remove the settings that ${version} refuses from ${drop}`)];
}

/** Finds a component of the step that would be ahead of an API server. Kubernetes' skew policy counts only minors. */
function findSkew(
  { args }: ComponentStep,
  { nodes }: Observation,
  by: 'wantedImage' | 'runningImage',
): (Target & { readonly server: string }) | undefined {
  const clients = targetsOf(args).filter(({ part }) => part !== 'kube-apiserver');
  for (const { node, facts } of nodes) {
    const server = valueOf(facts.kubernetesParts)?.find(({ name }) => name === 'kube-apiserver');
    const serves = imageVersion(server?.[by] ?? '');
    const ahead = clients.find(({ version }) => serves !== undefined && !isAtLeastMinor(serves, minorOf(version)));
    if (ahead !== undefined) return { ...ahead, server: node };
  }

  return undefined;
}

function outcome({ args }: ComponentStep): Outcome {
  const { from, version } = args;
  const parts = runningParts(args);
  if (parts.length === 0) return NO_OUTCOME;
  if (args.isStarting === true) return { does: [`wait for ${parts.join(', ')}`] };
  if (from === version) return { does: [`restart ${parts.join(', ')} with ${imagesText(args)}`] };

  const kubelet = `the kubelet${args.hasApiServer === true ? ' (may restart the API server)' : ''}`;
  const pods = parts.join() === 'kube-apiserver' ? 'the API server' : 'the control plane';
  const subjects = new Set(parts.map((part) => (part === 'kubelet' ? kubelet : pods)));

  return {
    change: 'upgrade',
    goal: `${verbOf(args)} Kubernetes ${from} -> ${version}`,
    does: [...subjects].map((subject) => `${verbOf(args)} ${subject}`),
    settings: settingsOf(args),
    finished: `${parts.map((part) => part.replace('kube-', '')).join(', ')} now at ${version}`,
    impliesRestarts: !parts.includes('kubelet'),
  };
}

function verbOf({ from, version }: Arguments): string {
  return detectDowngrade('Kubernetes', from, version) === undefined ? 'upgrade' : 'downgrade';
}

function imagesText({ image, otherImages }: Arguments): string {
  return otherImages === undefined ? `the image ${image}` : `the images ${[image, ...otherImages].join(', ')}`;
}
