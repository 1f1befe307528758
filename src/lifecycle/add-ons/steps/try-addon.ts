/** Tests an add-on with temporary pods, because its own pods being ready does not prove that it works. */
import type { Recipe } from '../../../addons/recipe.ts';
import { IchorError } from '../../../base/errors.ts';
import { kubernetesNameOf } from '../../../spec/kubernetes-name.ts';
import { gatesOf } from '../../../spec/node-features.ts';
import { readInventory, writeInventory } from '../../../kubernetes/addons/inventory.ts';
import { runProof, type ProofOutcome } from '../../../kubernetes/addons/proof.ts';
import type { ActionOutcome, StepContext } from '../../core/step/step-context.ts';
import { registeredNode } from '../../../observe/facts/kubernetes-nodes.ts';
import type { Draft } from '../../core/step/draft.ts';
import { nodeIn, valueOf, type Observation } from '../../../observe/facts/observation.ts';
import { ESTIMATES_MS } from '../../core/step/estimates.ts';
import { defineStep, done, due, GO, pending, wait, type Admission, type Judgement } from '../../core/step/step-kind.ts';
import type { ClusterStep, Texts } from '../../core/step/step.ts';
import { addonState, wantedRecipes } from '../addon-state.ts';
import { gatewayApiIn, requireAccepted } from '../cilium-update.ts';
import { testPodNetwork } from '../pod-network.ts';
import { tunnelsOf } from '../../../spec/lint/cni-ports.ts';
import type { Cluster } from '../../../spec/model.ts';

type TryStep = ClusterStep<{
  addon: string;
  title: string;
  what: string;
  nodes: Texts;
  /** Cilium had accepted these before its update, and must still do so. */
  gatewayClasses?: Texts;
}>;

export const tryAddon = defineStep<TryStep>({
  kind: 'try-addon',
  scope: 'control-planes',
  reads: [],
  readsKubernetes: true,
  readsPlatform: true,
  deadlineMs: 10 * 60_000,
  traits: ({ args }) => ({ isRoutine: true, cni: args.addon === 'cni' ? 'test' : undefined }),
  outcome: ({ args }) => ({ does: [`test ${args.title}`], finished: `${args.title} passed its test` }),
  describe: (step) => `test ${step.args.title} with short-lived pods`,
  judge,
  action: { admit, run },
});

function judge(step: TryStep, observation: Observation, _before?: Observation, accepted = 0): Judgement {
  const { platform } = observation;
  if (platform?.kind !== 'read') return pending(`the Kubernetes API (${platform?.why ?? 'not read'})`);

  const nodes = readyTestNodes(step, observation);
  if (nodes.length === 0) return pending(readyText(step));

  const untried = untestedNodes(step, observation);
  if (untried.length > 0) return due(`a test that ${step.args.what} (${untried.join(', ')})`);
  if (step.args.gatewayClasses !== undefined && accepted === 0) return due('its GatewayClasses to be checked');

  return done(`${step.args.what}: tried on ${nodes.join(', ')}`);
}

function admit(step: TryStep, observation: Observation): Admission {
  return readyTestNodes(step, observation).length === 0 ? wait(readyText(step)) : GO;
}

function readyText(step: TryStep): string {
  return `${step.args.nodes.join(' or ') || 'a node'} to be Ready, to test ${step.args.title} there`;
}

/** The Ready nodes to test on. Other nodes are tested once they are Ready again. */
function readyTestNodes(step: Pick<TryStep, 'args'>, { kubernetes }: Observation): readonly string[] {
  const named = step.args.nodes;
  const ready = valueOf(kubernetes)?.nodes.filter((node) => node.ready) ?? [];
  return ready.map(({ name }) => name).filter((name) => named.length === 0 || named.includes(name));
}

function untestedNodes(step: Pick<TryStep, 'args'>, observation: Observation): readonly string[] {
  const platform = observation.platform === undefined ? undefined : valueOf(observation.platform);
  const proved = platform?.addons.find(({ name }) => name === step.args.addon)?.proved ?? [];
  return readyTestNodes(step, observation).filter((name) => !proved.includes(name));
}

async function run(step: TryStep, context: StepContext): Promise<ActionOutcome> {
  const { cluster, signal, report, observation } = context;
  const proof = wantedRecipes(cluster, observation).find(({ name }) => name === step.args.addon)?.proof;
  const session = context.kubernetes?.();
  if (session === undefined || proof === undefined) return { kind: 'retry', why: 'the Kubernetes API to answer' };

  const nodes = readyTestNodes(step, observation);
  const own = proof.of?.(nodes);
  const test = (): Promise<ProofOutcome> =>
    own ? runProof(session.objects, own, signal) : testPodNetwork(context, nodes);
  const outcome = untestedNodes(step, observation).length > 0 ? await test() : undefined;
  if (outcome?.kind === 'waiting') return { kind: 'retry', why: outcome.waitingFor };
  if (outcome?.kind === 'failed')
    throw new IchorError('failed', `${step.args.title} is running, but failed its test: ${outcome.why}`, {
      hint: step.args.addon === 'cni' ? networkHint(step, cluster) : (HINTS[step.args.addon] ?? EVENTS_HINT),
    });

  if (step.args.gatewayClasses !== undefined) await requireAccepted(step.args.gatewayClasses, session.objects, context);
  const inventory = await readInventory(session.objects, step.args.addon, { signal });
  if (inventory === undefined) return { kind: 'retry', why: `${step.args.title} to be installed` };

  await writeInventory(session.objects, step.args.addon, { ...inventory, proved: nodes }, { signal });
  report(`${proof.what}. The test pods were removed`, 'detail');
  return { kind: 'accepted' };
}

const HINTS: Readonly<Record<string, string>> = {
  'etcd-backup':
    'Check the bucket and its keys with `ichor backup list`. A network policy must let the job reach port 50000 of the control planes. `ichor export feature etcd-backup` has one for Cilium.',
  'volume-backup':
    'Check that the bucket exists and that the pods can reach `backup.s3.endpoint`. The access key needs list, read, write and delete rights. The next run repeats the test.',
};

const EVENTS_HINT = '`kubectl get events -A` shows details. The next run repeats the test.';

function networkHint({ args: { title } }: TryStep, { network: { cni } }: Cluster): string {
  const tunnels = tunnelsOf(cni) ?? [];
  const isKnown = cni.kind === 'none' && ['cilium', 'calico'].includes(cni.install?.product ?? '');
  if (isKnown && tunnels.length === 0)
    return `${title} uses no tunnel here, so each node needs a route to the pods of the others. Check the routing in its \`values\`.`;

  const ports = tunnels.length === 0 ? '' : ` (${tunnels.join(' and ')})`;

  return `A firewall between the nodes may drop the traffic of ${title}${ports}. If the MTU is too large, only small packets get through.`;
}

/** The steps that make nodes Ready. */
function networkSteps({ steps }: Draft): readonly string[] {
  return steps.flatMap(({ id, kind }) => (kind === 'node-ready' || id === 'install-addon/cni' ? [id] : []));
}

/** True if the node still lacks config that the feature holds back. A later round tests that node. */
export function isHeldBack({ input: { cluster, observation } }: Draft, feature: string, node: string): boolean {
  const spec = cluster.nodes.find(({ name }) => name === node);
  if (spec === undefined || !gatesOf(cluster, spec).some((gate) => gate.feature === feature)) return false;
  const config = nodeIn(observation, node)?.facts.config;
  return config === undefined || valueOf(config)?.hasHeldParts !== true;
}

/** Plans the test of an add-on, unless someone else installed it. */
export function planAddonTest(draft: Draft, { name, title, proof, needsNoNetwork }: Recipe): void {
  const { cluster, observation } = draft.input;
  if (proof === undefined) return;

  const installs = draft.steps.filter(({ id }) => id === `install-addon/${name}` || id === `restart-addon/${name}`);
  const isNew = installs.some(({ impact }) => impact !== 'none');
  const platform = observation.platform === undefined ? undefined : valueOf(observation.platform);
  const isInstalled = platform?.addons.some((addon) => addon.name === name) === true;

  // The test uses Kubernetes node names, which may differ from the file's in an adopted cluster.
  const eligible = proof.nodes?.filter((node) => !isHeldBack(draft, name, node));
  if (eligible?.length === 0 && proof.nodes?.length !== 0) return;

  const nodes = (eligible ?? []).map((node) => {
    const spec = cluster.nodes.find((one) => one.name === node);
    return registeredNode(node, observation)?.name ?? (spec === undefined ? node : kubernetesNameOf(spec));
  });
  const { gatewayClasses = [] } = (name === 'cni' && isNew && gatewayApiIn(observation)) || {};
  const args = {
    addon: name,
    title,
    what: proof.what,
    nodes,
    gatewayClasses: gatewayClasses.length > 0 ? gatewayClasses : undefined,
  };
  const untried = untestedNodes({ args }, observation);
  if (!isNew && (!isInstalled || (installs.length === 0 && untried.length === 0))) return;

  // The run's own pod test judges an update of the CNI, since only that test knows what worked before.
  const isProved = name === 'cni' && (addonState(name, observation).installed?.proved.length ?? 0) > 0;
  const hasNewNodes = untried.length > 0 || draft.steps.some(({ kind }) => kind === 'node-ready');
  if (isNew && isProved && !hasNewNodes && gatewayClasses.length === 0) return;

  tryAddon.add(draft, {
    item: name,
    args,
    because:
      installs.length > 0
        ? `${title} is ready only once a test shows that ${proof.what}`
        : `no test on ${untried.join(', ')} has shown yet that ${proof.what}`,
    impact: 'none',
    waitsFor: [...installs.map(({ id }) => id), ...(needsNoNetwork === true ? networkSteps(draft) : [])],
    waitingFor: `test pods to confirm that ${proof.what}`,
    estimateMs: ESTIMATES_MS.tryAddon,
  });
}
