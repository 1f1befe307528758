/**
 * Words the `ichor apply` that changes some settings. Its consents and side effects come only from its plan.
 * `test/contract/health/doctor-origin.test.ts` runs these commands.
 */
import { isKubernetesImage, replacesCni } from '../../observe/machine-config/kubernetes-images.ts';
import type { ApplyFlags, CureRequest, Evidence, PlannedCure } from '../evidence.ts';
import { conditional, cure, inspect, type RemedyCommand } from '../remedy.ts';
import { isUp } from '../search.ts';
import { settingName } from './match.ts';
import { driftOn, needsPrune, type Drift } from './trace.ts';
import { SECRET } from '../../talos/settings/shown.ts';
import { type SettingName, isWholeDocument, isLegacyField, keysOfSetting } from '../../talos/settings/setting.ts';
import { MANIFESTS } from '../../talos/settings/rows/manifests.ts';

export interface Work {
  /** The differences that the run undoes. */
  readonly drifted: readonly Drift[];
  /** The settings that the user edits in the file first. One without `where` is added. */
  readonly edited: readonly (SettingName & { readonly node: string; readonly where?: string })[];
}

export interface Undo {
  readonly command: RemedyCommand;
  /** The command's plan has a step for each setting. */
  readonly isProven: boolean;
  /** The sentences that follow the one with the command. */
  readonly notes: readonly (string | RemedyCommand)[];
}

/** Returns undefined if the run was not planned. */
export type FindPlan = (request: CureRequest) => PlannedCure | undefined;

export function cureKey({ settings }: CureRequest): string {
  return [...new Set(settings.map(({ node, name }) => `${node} ${name}`))].toSorted().join(', ');
}

/** False for a difference that a run refuses, or leaves to an install, an upgrade or the steps of a volume. */
export function canUndo(difference: Drift): boolean {
  const { effect, change } = difference;
  if (effect?.kind === 'volumes') return change === 'removed' && isWholeDocument(difference);
  if (effect?.kind === 'kubernetes')
    return (
      !replacesCni(difference) &&
      !isKubernetesImage(difference) &&
      (!isWholeDocument(difference) || MANIFESTS.has(difference))
    );

  return !['never', 'reset', 'installer', 'unknown'].includes(effect?.kind ?? '');
}

export function undoOf(work: Work, evidence: Evidence, findPlan: FindPlan): Undo {
  const flags = firstFlags(work, evidence);
  const settings = work.drifted.map((one) => ({ node: one.node, name: settingName(one) }));
  if (settings.length === 0 && !flags.prunes) return { command: cure('ichor apply'), isProven: false, notes: [] };
  // A file that the user has yet to edit has no plan.
  const planned = work.edited.length === 0 ? findPlan({ settings, flags }) : undefined;
  return planned === undefined ? unplannedUndo(flags) : plannedUndo(planned);
}

function unplannedUndo(flags: ApplyFlags): Undo {
  return {
    command: conditional('ichor apply', ...flagWords(flags)),
    isProven: false,
    notes: [
      ' Before that run, ',
      inspect('ichor plan', ...flagWords(flags)),
      ` shows what else it ${flags.prunes ? 'changes or removes' : 'changes'}, and what you must confirm.`,
    ],
  };
}

function plannedUndo({ flags, obstacle, also, later, needsDecision }: PlannedCure): Undo {
  const { confirm } = flags;
  const hasOthers = also.length + later.length > 0;
  const notes = [
    obstacle === undefined ? '' : ` ${obstacle}.`,
    also.length > 0 ? ` That run would also ${also.join('; ')}.` : '',
    later.length > 0 ? ` After the repair, it may also ${later.join('; ')}.` : '',
    hasOthers && needsDecision ? ' To avoid such a change, first edit the file to match the cluster.' : '',
  ].join('');
  const command = (needsDecision ? conditional : cure)('ichor apply', ...flagWords(flags));

  return {
    command: { ...command, ...(confirm.length > 0 && { confirm }) },
    isProven: obstacle === undefined,
    notes: [notes || ' Its plan shows no other change.'],
  };
}

function flagWords({ prunes, nodes }: ApplyFlags): readonly string[] {
  return [...(prunes ? ['--prune'] : []), ...(nodes === undefined ? [] : ['--node', nodes.join(',')])];
}

/** The flags that the observation alone calls for. They include no consent. */
function firstFlags({ drifted, edited }: Work, evidence: Evidence): ApplyFlags {
  const changed = [...new Set([...drifted, ...edited].map(({ node }) => node))];
  const others = nodesWithOtherEdits(drifted, evidence);

  // A run does not overwrite a config that somebody has staged.
  const prunes =
    drifted.some(needsPrune) ||
    evidence.nodes.some((node) => changed.includes(node.name) && hasForeignStaging(node)) ||
    (edited.some((one) => isOfUnknownOrigin(one, evidence)) && others.length === 0);

  // The other nodes are left out if the run would wait for one, or prune it. An edit of the file may concern them all.
  const isScoped =
    edited.length === 0 &&
    drifted.length > 0 &&
    evidence.nodes.some(
      (node) => !changed.includes(node.name) && (!isUp(node) || (prunes && others.includes(node.name))),
    );

  return { prunes, nodes: isScoped ? changed : undefined, confirm: [] };
}

/** A run removes a setting only with a record that it came from the file. One record is in Kubernetes, and one on the computer that sent it. */
function isOfUnknownOrigin({ node, where }: Work['edited'][number], evidence: Evidence): boolean {
  return (
    where !== undefined && evidence.whyNoKubernetes !== undefined && evidence.sentFromHere?.includes(node) !== true
  );
}

/** A run changes a component's image only as an upgrade, which waits for a healthy cluster. So a wrong image is patched back. */
export function patchBack(difference: Drift): RemedyCommand | undefined {
  const { node, document, to } = difference;
  if (!isKubernetesImage(difference) || to === undefined || to === SECRET) return undefined;

  const head = isLegacyField(difference) ? {} : { apiVersion: 'v1alpha1', kind: document };
  return cure(
    'ichor talosctl',
    node,
    '--',
    'patch',
    'machineconfig',
    '--patch',
    JSON.stringify({ ...head, ...nested(keysOfSetting(difference), to) }),
  );
}

function nested([key = '', ...rest]: readonly string[], value: string): object {
  return { [key]: rest.length === 0 ? value : nested(rest, value) };
}

export function hasForeignStaging({ facts: { config } }: Evidence['nodes'][number]): boolean {
  return config?.unwantedStored !== undefined && config.isStagedByIchor !== true;
}

function nodesWithOtherEdits(drifted: readonly Drift[], { nodes }: Evidence): readonly string[] {
  const isWork = (one: Drift): boolean =>
    drifted.some((own) => own.node === one.node && settingName(own) === settingName(one));
  const isOther = (one: Drift): boolean => needsPrune(one) && canUndo(one) && !isWork(one);
  return nodes.filter((node) => hasForeignStaging(node) || driftOn(node).some(isOther)).map(({ name }) => name);
}

const MAX_NAMED = 4;

export function listed(texts: readonly string[]): string {
  const all = [...new Set(texts)];
  const more = all.length > MAX_NAMED ? ` and ${all.length - MAX_NAMED} more` : '';
  return `${all.slice(0, MAX_NAMED).join(', ')}${more}`;
}
