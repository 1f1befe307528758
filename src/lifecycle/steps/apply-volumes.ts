/**
 * Gives a running node the documents of its volumes, without a reboot: Talos makes new volumes at once, and uses other limits at its next
 * boot. Other differences in its config are not changed.
 */
import { isVolumeDocument } from '../../images/disks/volume-documents.ts';
import { changeNode } from '../actions/change-node.ts';
import { sendVolumeDocuments } from '../actions/volume-documents.ts';
import { nodeIn, valueOf, type Observation } from '../../observe/facts/observation.ts';
import { defineStep, done, due, GO, pending, wait, type Admission, type Judgement } from './step-kind.ts';
import type { NodeStep, Texts } from './step.ts';

type VolumesStep = NodeStep<{ volumes: Texts; keeps: Texts }>;

export const applyVolumes = defineStep<VolumesStep>({
  kind: 'apply-volumes',
  scope: 'node',
  reads: ['stage', 'config'],
  sendsConfig: 'volumes',
  settles: (step, { document }) => step.args.volumes.includes(document),
  deadlineMs: 3 * 60_000,
  traits: () => ({ isRoutine: true }),
  outcome: ({ args }) => ({ goal: 'configure volumes', does: [`configure ${args.volumes.join(', ')}`] }),
  describe: (step) => `configure the volumes of ${step.node}: ${step.args.volumes.join(', ')}`,
  judge,
  action: {
    admit,
    run: (step, context) =>
      changeNode(step, context, (node) => sendVolumeDocuments(node, context, { keeps: step.args.keeps })),
  },
});

function judge(step: VolumesStep, observation: Observation): Judgement {
  const node = nodeIn(observation, step.node);
  if (node?.reached.kind !== 'secure') return pending(`${step.node} to answer`);
  const { config } = node.facts;
  if (config.kind === 'unread') return pending(`the config of ${step.node} (${config.why})`);
  const keeps = new Set(step.args.keeps);
  const left = config.value.differences.filter(({ document }) => isVolumeDocument(document) && !keeps.has(document));
  if (left.length === 0) return done(`its config declares ${step.args.volumes.join(', ')} as the file does`);
  return due(`the config of ${step.node} to declare its volumes`);
}

function admit(step: VolumesStep, observation: Observation): Admission {
  const node = nodeIn(observation, step.node);
  if (node?.reached.kind !== 'secure') return wait(`${step.node} to answer`);
  const stage = valueOf(node.facts.stage)?.stage ?? '';
  if (['booting', 'running'].includes(stage)) return GO;
  return wait(`${step.node} to be running`);
}
