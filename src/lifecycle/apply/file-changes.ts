/** What the cluster file would change in the observed cluster, in a form in which a change can be matched with its reversal. */
import { nodeIn, valueOf, type NodeFacts } from '../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { addonState, installAddon } from '../add-ons/index.ts';
import type { PlanInput } from '../core/step/draft.ts';
import { traitsOf } from '../core/step/step-kind.ts';
import type { Step } from '../core/step/step.ts';
import { isOfFile } from '../core/plan/find-pending-edits.ts';
import { asWritten } from '../../observe/machine-config/as-written.ts';
import { digestedForm, exactForm } from '../../observe/machine-config/digested-form.ts';
import { isWholeDocument, settingLabel } from '../../talos/settings/setting.ts';

export interface FileChange {
  /** `node/NAME` or `addon/NAME` */
  readonly subject: string;
  readonly setting: string;
  /** This value and the next three may hold a secret, so only their digests are stored. */
  readonly from: string;
  readonly to: string;
  /** What is added or removed, where `from` or `to` says only `present`. */
  readonly value?: string;
  /** The whole values, where `from` or `to` may say only `present` or `(secret)`. */
  readonly exact?: { readonly from: string; readonly to: string };
  /** Names the setting for the user. */
  readonly title: string;
}

/**
 * The changes of nodes come from the observation, not from the steps: a change counts also if it waits for a consent, is refused as a
 * downgrade, or comes with a rebuild.
 */
export function fileChanges(
  { cluster, observation, images }: PlanInput,
  steps: readonly Step[],
): readonly FileChange[] {
  const ofNodes = cluster.nodes.flatMap((node) => {
    const seen = nodeIn(observation, node.name);
    if (seen?.reached.kind !== 'secure') return [];

    const settings = (valueOf(seen.facts.config)?.differences ?? [])
      .filter(isOfFile)
      .map((one) => settingChange(one, asWritten(cluster, node.name, one)));

    return [...versionChanges(node, seen.facts, images), ...settings].map((change) => ({
      ...change,
      subject: `node/${node.name}`,
    }));
  });
  const ofAddons = installAddon.among(steps).flatMap(({ args: { addon, title, digest, isUpdate } }) => {
    const { digest: from, secretChanges = [] } = addonState(addon, observation).installed ?? {};
    const isChanged = isUpdate === true && from !== undefined && from !== digest;
    const subject = `addon/${addon}`;

    return [
      ...(isChanged ? [{ subject, setting: 'recipe', from, to: digest, title }] : []),
      ...secretChanges.map(({ key, ...values }) => ({ subject, setting: key, title: key, ...values })),
    ];
  });

  return [...ofNodes, ...ofAddons];
}

/** The nodes and add-ons that get all their settings from these steps, so that no earlier value is known. */
export function createdSubjects(steps: readonly Step[]): readonly string[] {
  return steps.flatMap((step) => {
    const { enrollsMachine, addon } = traitsOf(step);
    if (enrollsMachine === true) return `node/${step.node}`;
    return addon?.isUpdate === false ? `addon/${addon.name}` : [];
  });
}

type NodeChange = Omit<FileChange, 'subject'>;

/** A difference has no value for a whole document, so an addition and a removal match by their kind alone. */
function settingChange(difference: ConfigDifference, written: readonly ConfigDifference[]): NodeChange {
  const { place = '', change } = difference;
  const { from, to } = digestedForm(difference);
  const sides = {
    added: { from: 'absent', to: 'present' },
    removed: { from: 'present', to: 'absent' },
    changed: { from: `=${from}`, to: `=${to}` },
  };
  const title = written.map((setting) => settingLabel(setting)).join(', ');
  if (isWholeDocument(difference)) return { setting: place, ...sides[change], title };

  const whole = exactForm(difference);
  const exact = {
    from: change === 'added' ? 'absent' : `=${whole.from}`,
    to: change === 'removed' ? 'absent' : `=${whole.to}`,
  };

  return { setting: place, ...sides[change], value: `=${from ?? to}`, exact, title };
}

function versionChanges(node: NodeSpec, facts: NodeFacts, images: PlanInput['images']): readonly NodeChange[] {
  const { schematicId, schematicIdOlder } = images?.get(node.name) ?? {};
  const schematic = valueOf(facts.schematic);

  return [
    { title: 'the Talos version', from: valueOf(facts.talos), to: node.talos },
    { title: 'the Kubernetes version', from: valueOf(facts.kubernetesNode)?.kubelet, to: node.kubernetes },
    { title: 'the image', from: schematic === schematicIdOlder ? undefined : schematic, to: schematicId },
  ].flatMap(({ title, from, to }) => (from && to && from !== to ? { setting: title, title, from, to } : []));
}
