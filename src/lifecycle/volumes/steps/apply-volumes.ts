/**
 * Sends a running node its volume documents and nothing else, without a reboot. Talos creates new volumes at once, and applies changed size
 * limits at the next boot.
 */
import { changeNode } from '../../core/step/change-node.ts';
import { sendVolumeDocuments, differsIn, type VolumeDocuments } from '../volume-documents.ts';
import { nodeIn, valueOf, type Observation } from '../../../observe/facts/observation.ts';
import type { Outcome } from '../../core/step/outcome.ts';
import { defineStep, done, due, GO, pending, wait, type Admission, type Judgement } from '../../core/step/step-kind.ts';
import type { NodeStep, Texts } from '../../core/step/step.ts';

/** `volumes` holds document names, and `removed` the subset that the file no longer has. `without` lists new-cluster defaults to omit. */
type VolumesStep = NodeStep<{ volumes: Texts; removed?: Texts; without?: Texts }>;

export const applyVolumes = defineStep<VolumesStep>({
  kind: 'apply-volumes',
  scope: 'node',
  reads: ['stage', 'config'],
  sendsConfig: 'volumes',
  settles: (step, { document }) => step.args.volumes.includes(document),
  deadlineMs: 3 * 60_000,
  traits: () => ({ isRoutine: true, mayBreakAddons: true, makesVolumes: true }),
  outcome,
  describe: (step) =>
    `configure the volumes of ${step.node}: ${phrases(step, String, (names) => `remove ${names}`).join('; ')}`,
  judge,
  action: {
    admit,
    run: (step, context) => changeNode(step, context, (node) => sendVolumeDocuments(node, context, documentsOf(step))),
  },
});

function outcome({ args: { volumes, removed = [] } }: VolumesStep): Outcome {
  const nameOf = (document: string): string => document.replace(/^.*\//, 'volume ');
  const set = volumes.filter((document) => !removed.includes(document));
  const phraseOf = (document: string): string => `configure ${nameOf(document)}`;
  return {
    goal: 'configure volumes',
    does: [
      ...set.map(phraseOf),
      ...(removed.length === 0 ? [] : [`remove ${removed.map(nameOf).join(', ')} and keep the data`]),
    ],
    documents: Object.fromEntries(set.map((document) => [phraseOf(document), document])),
  };
}

function judge(step: VolumesStep, observation: Observation): Judgement {
  const node = nodeIn(observation, step.node);
  if (node?.reached.kind !== 'secure') return pending(`${step.node} to answer`);
  const { config } = node.facts;
  if (config.kind === 'unread') return pending(`the config of ${step.node} (${config.why})`);
  if (differsIn(config.value, documentsOf(step))) return due(`the config of ${step.node} to declare its volumes`);
  const results = phrases(
    step,
    (names) => `declares ${names} as the file does`,
    (names) => `no longer declares ${names}`,
  );
  return done(`its config ${results.join(', and ')}`);
}

function documentsOf({ args }: VolumesStep): VolumeDocuments {
  return { documents: args.volumes, without: args.without };
}

type Phrase = (names: string) => string;

function phrases({ args: { volumes, removed = [] } }: VolumesStep, ofSet: Phrase, ofRemoved: Phrase): Texts {
  const set = volumes.filter((document) => !removed.includes(document));
  return [
    ...(set.length === 0 ? [] : [ofSet(set.join(', '))]),
    ...(removed.length === 0 ? [] : [ofRemoved(removed.join(', '))]),
  ];
}

function admit(step: VolumesStep, observation: Observation): Admission {
  const node = nodeIn(observation, step.node);
  if (node?.reached.kind !== 'secure') return wait(`${step.node} to answer`);
  const stage = valueOf(node.facts.stage)?.stage ?? '';
  if (['booting', 'running'].includes(stage)) return GO;
  return wait(`${step.node} to be running`);
}
