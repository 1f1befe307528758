/** Advances one node to the next stage of a rotation, by applying or staging a changed config. */
import { IchorError } from '../../../base/errors.ts';
import {
  monotonicTime,
  nodeIn,
  valueOf,
  type NodeObservation,
  type Observation,
  type Reached,
} from '../../../observe/facts/observation.ts';
import { canonicalConfig } from '../../../observe/machine-config/canonical.ts';
import { isAtLeast, STAGES, withStage } from '../../../observe/machine-config/secret-stages.ts';
import { readStoredMachineConfig } from '../../../talos-api/resources/machine-config.ts';
import { endRelease, moveVipAway } from '../../core/step/move-vip.ts';
import { unknownTalosCaMessage } from '../../core/plan/bundle.ts';
import { whenIdle } from '../../core/step/admissions.ts';
import { onNode, type OpenNode } from '../../core/step/change-node.ts';
import { judgeRestarts, RESTART_FACTS } from '../../core/step/restarts.ts';
import { changeOf } from '../../core/step/rotation-tools.ts';
import { readRunningConfig, sendConfig } from '../../core/step/send-config.ts';
import type { StepContext } from '../../core/step/step-context.ts';
import { defineStep, done, due, failed, pending, type Judgement } from '../../core/step/step-kind.ts';
import type { NodeStep, Texts } from '../../core/step/step.ts';

/** `stages` has one entry per item of `secrets`. `does` is the step's description. */
type SendStep = NodeStep<{ secrets: Texts; stages: Texts; does: string; restarts: Texts; isStaged?: true }>;

/** Neither Kubernetes nor the pod network uses these. */
const TALOS_API_SECRETS = new Set(['talos-ca', 'trustd-token']);

export const sendSecrets = defineStep<SendStep>({
  kind: 'send-secrets',
  scope: 'node',
  reads: ['stage', 'rotation', 'kubernetesNode', ...RESTART_FACTS],
  readsKubernetes: true,
  deadlineMs: 10 * 60_000,
  sendsConfig: 'other',
  traits: ({ args: { secrets = [], restarts = [] } }) => ({
    restartsApiServer: restarts.includes('kube-apiserver'),
    lasts: 'it is part of a rotation',
    affectsTraffic: secrets.some((id) => !TALOS_API_SECRETS.has(id)),
  }),
  describe: ({ node, args }) => `${args.does} on ${node}`,
  outcome: ({ args }) => ({ does: [args.does], finished: `${args.does}: done` }),
  judge,
  action: { admit: whenIdle, run: onNode(send) },
});

/** How long Talos' controllers may take to restart the services that use a secret. */
const CONTROLLER_DELAY_MS = 3_000;
/** How long to wait for a kubelet restart. Talos does not report changes to the kubelet's secrets, but restarts it within this time if needed. */
const KUBELET_MS = 30_000;

function judge({ node: name, args }: SendStep, observation: Observation, before?: Observation): Judgement {
  const node = nodeIn(observation, name);
  if (node?.reached.kind !== 'secure') return judgeUnreachable(name, node?.reached);

  const { rotation, starts } = node.facts;
  if (rotation.kind === 'unread') return pending(`the config of ${name} (${rotation.why})`);

  const hasSecrets = args.secrets.every((id, index) => {
    const secretState = rotation.value.secrets[id];
    return (
      secretState === undefined ||
      isAtLeast(args.isStaged ? secretState.stored : secretState.running, args.stages[index] ?? 'new')
    );
  });
  if (!hasSecrets) return due(`${name} to apply its new config`);
  if (args.restarts.length === 0)
    return done(args.isStaged ? 'the new config is staged for the next boot' : 'the new config is active');

  const sinceMs = before === undefined ? Infinity : monotonicTime(observation) - monotonicTime(before);
  const earlier = before && nodeIn(before, name);
  const isKubeletOld = args.restarts.includes('kubelet') && valueOf(starts)?.['kubelet'] === kubeletStart(earlier);
  if (sinceMs < (isKubeletOld ? KUBELET_MS : CONTROLLER_DELAY_MS)) return pending(`${name} to apply its new config`);

  return judgeRestarts(node, { components: args.restarts, before, evidence: 'the new config is active' });
}

export function kubeletStart(node: NodeObservation | undefined): number | undefined {
  return node && valueOf(node.facts.starts)?.['kubelet'];
}

/**
 * Judges a node that cannot be reached. A rejected certificate is a permanent failure, since the rotation's certificate is valid at every
 * stage.
 */
export function judgeUnreachable(node: string, reached: Reached | undefined): Judgement {
  if (reached?.kind === 'foreign') {
    const { message, hint } = unknownTalosCaMessage(node, reached);
    return failed(message, hint);
  }
  return pending(
    `${node} to answer`,
    `The rotation stops here, so that ${node} is not locked out. Bring the node back, or remove it with \`ichor remove NODE\`. Then run the same command again.`,
  );
}

async function send({ args }: SendStep, context: StepContext, node: OpenNode): Promise<void> {
  const restartsApi = args.restarts.includes('kube-apiserver');
  if (restartsApi) await endRelease(node, context);
  const running = await readRunningConfig(node);
  const config = args.secrets.reduce(
    (text, id, index) =>
      withStage(
        text,
        changeOf(context, id),
        STAGES.find((one) => one === args.stages[index]) ?? 'new',
        context.rendered.get(node.name)?.config,
      ),
    running,
  );
  const stored = (await readStoredMachineConfig(node.session, node.options))?.text ?? running;
  if (![running, config].map((text) => canonicalConfig(text)).includes(canonicalConfig(stored)))
    throw new IchorError(
      'refused',
      `${node.name} has another config staged for its next boot, which this step would undo`,
      {
        hint: `\`ichor reboot ${node.name}\` applies the staged config. Then run the same command again.`,
      },
    );

  await sendConfig(
    node,
    config,
    args.isStaged ? 'staged' : 'no-reboot',
    restartsApi ? () => moveVipAway(node, context) : undefined,
  );
}
