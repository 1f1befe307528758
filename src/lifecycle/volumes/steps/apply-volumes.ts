/**
 * Sends a running node its volume documents and nothing else, without a reboot. Talos creates new volumes at once, and applies changed size
 * limits at the next boot. A removal is done once Talos has closed the volume; `volume-ready` checks the others.
 */
import { mountPathOf, volumeIdOf } from '../../../images/disks/volume-documents.ts';
import { changeNode, type OpenNode } from '../../core/step/change-node.ts';
import { guardMounts, type MountArguments } from '../../core/runner/mount-guard.ts';
import type { ActionOutcome, StepContext } from '../../core/step/step-context.ts';
import type { Traits } from '../../core/step/traits.ts';
import { IN_USE, releaseVolume } from '../release-volume.ts';
import type { ReplacementArguments } from '../old-volumes.ts';
import { sendVolumeDocuments, differsIn, type VolumeDocuments } from '../volume-documents.ts';
import { nodeIn, valueOf, type Observation } from '../../../observe/facts/observation.ts';
import type { Outcome } from '../../core/step/outcome.ts';
import { defineStep, done, due, GO, pending, wait, type Admission, type Judgement } from '../../core/step/step-kind.ts';
import type { NodeStep, Texts } from '../../core/step/step.ts';
import { nameOfDocument, wholeDocument } from '../../../talos/settings/setting.ts';
import { SYSTEM_VOLUMES } from '../../../talos/settings/rows/storage.ts';

/** `volumes` holds document names, and `removed` the subset that the file no longer has. `without` lists new-cluster defaults to omit. */
type VolumesStep = NodeStep<
  {
    volumes: Texts;
    removed?: Texts;
    without?: Texts;
    /** The step only removes volumes, once the node's new ones are ready. */
    isLast?: true;
    /** The ids of the volumes that are mounted at a path where the node declares none so far. */
    adds?: Texts;
    /** The documents that get `grow`, because their volumes are smaller than their size. */
    grows?: Texts;
    /** The documents of existing volumes whose encryption keys change. */
    rekeys?: Texts;
  } & ReplacementArguments &
    MountArguments
>;

export const applyVolumes = defineStep<VolumesStep>({
  kind: 'apply-volumes',
  scope: 'node',
  reads: ['stage', 'config', 'volumes', 'disks', 'identity'],
  sendsConfig: 'volumes',
  settles: (step, { document }) => step.args.volumes.includes(document),
  deadlineMs: 3 * 60_000,
  traits,
  outcome,
  describe: (step) =>
    `configure the volumes of ${step.node}: ${phrases(step, String, (names) => `remove ${names}`).join('; ')}`,
  judge,
  action: {
    admit,
    run: (step, context) => changeNode(step, context, (node) => send(step, context, node)),
  },
});

function traits({ node, args }: VolumesStep): Traits {
  const { removed = [], replaced = [], adopted = [], adds = [], covers = [], isLast } = args;
  const destroys = [
    ...(args.destroys ?? []),
    ...covers.map((id) => `the files in ${mountPathOf(id)}, hidden by the new volume`),
  ];
  const confirm = [...(args.confirm ?? []), ...covers.map((id) => `${node}/${id}`)];

  return {
    isRoutine: true,
    mayBreakAddons: true,
    makesVolumes: true,
    unmounts: dataVolumeIds([...removed, ...replaced].filter((document) => !adopted.includes(document))),
    sendsLast: isLast === true,
    changesMounts: { releases: dataVolumeIds([...new Set([...removed, ...replaced])]), adds },
    covers,
    destroys: confirm.length === 0 ? undefined : { destroys, confirm },
  };
}

/** A system volume exists with or without its document. */
function dataVolumeIds(documents: Texts): Texts {
  return documents.flatMap((document) =>
    SYSTEM_VOLUMES.is(wholeDocument(document)) ? [] : (volumeIdOf(document) ?? []),
  );
}

async function send(step: VolumesStep, context: StepContext, node: OpenNode): Promise<ActionOutcome | void> {
  const retry = await guardMounts(step, context);
  if (retry !== undefined) return retry;
  for (const document of step.args.replaced ?? [])
    await releaseVolume(node, context.clock, { id: volumeIdOf(document) ?? '', document });
  await sendVolumeDocuments(node, context, documentsOf(step));
}

function outcome({ args: { volumes, removed = [], rekeys = [] } }: VolumesStep): Outcome {
  const nameOf = (document: string): string => `volume ${nameOfDocument({ document })}`;
  const set = volumes.filter((document) => !removed.includes(document));
  const phraseOf = (document: string): string =>
    rekeys.includes(document)
      ? `change the encryption keys of ${nameOf(document)} (takes effect at the next reboot)`
      : `configure ${nameOf(document)}`;

  return {
    goal: 'configure volumes',
    finished: `config updated for ${volumes.map(nameOf).join(', ')}`,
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

  const { config, volumes } = node.facts;
  if (config.kind === 'unread') return pending(`the config of ${step.node} (${config.why})`);
  if (differsIn(config.value, documentsOf(step))) return due(`the config of ${step.node} to declare its volumes`);
  if (volumes.kind === 'unread') return pending(`the volumes of ${step.node} (${volumes.why})`);

  const isInUse = (id: string): boolean => volumes.value.some((one) => one.id === id && one.phase !== 'undeclared');
  const left = dataVolumeIds(step.args.removed ?? []).filter(isInUse);
  if (left.length > 0) return pending(`${left.join(', ')} on ${step.node} to be unmounted`, IN_USE);

  const results = phrases(
    step,
    (names) => `declares ${names} as the file does`,
    (names) => `no longer declares ${names}`,
  );

  return done(`its config ${results.join(', and ')}`);
}

function documentsOf({ args }: VolumesStep): VolumeDocuments {
  return { documents: args.volumes, without: args.without, grows: args.grows };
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
