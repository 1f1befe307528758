/** Builds the `ichor apply` that changes some settings, with each flag that its run demands. `test/contract/doctor-origin.test.ts` runs them. */
import { nodeNames } from '../../base/node-names.ts';
import { isKubernetesImage, replacesCni } from '../../observe/machine-config/kubernetes-images.ts';
import { effectOf, type ChangeEffect } from '../../talos/change-effects.ts';
import type { Evidence } from '../evidence.ts';
import { cure, type RemedyCommand } from '../remedy.ts';
import { controlPlaneEvidence, isUp } from '../search.ts';
import { settingName, type Place } from './match.ts';
import { driftOn, needsPrune, type Drift } from './trace.ts';
import { SECRET } from '../../observe/machine-config/redact.ts';

export interface Work {
  /** The differences that the run undoes. */
  readonly drifted: readonly Drift[];
  /** The settings that the user edits in the file first. One without `where` is added. */
  readonly edited: readonly (Place & { readonly node: string; readonly where?: string })[];
}

export interface Undo {
  readonly command: RemedyCommand;
  /** What `--prune` removes besides the work, such as "`machine.env.A` from w-1". Empty if nothing, and undefined without that flag. */
  readonly alsoPruned: string | undefined;
}

/** False for a difference that a run refuses, or leaves to an install, an upgrade or the steps of a volume. */
export function canUndo(difference: Drift): boolean {
  const { effect, change, path } = difference;
  if (effect?.kind === 'volumes') return change === 'removed' && path === '';
  if (effect?.kind === 'kubernetes')
    return (
      !replacesCni(difference) &&
      !isKubernetesImage(difference) &&
      (path !== '' || difference.document.includes('ManifestConfig'))
    );
  return !['never', 'reset', 'installer', 'unknown'].includes(effect?.kind ?? '');
}

export function undoOf({ drifted, edited }: Work, evidence: Evidence): Undo {
  const changed = [...new Set([...drifted, ...edited].map(({ node }) => node))];
  const others = othersToPrune(drifted, evidence);
  // A run does not overwrite a config that somebody has staged. And the record of which settings came from the file is in Kubernetes.
  const prunes =
    drifted.some(needsPrune) ||
    evidence.nodes.some((node) => changed.includes(node.name) && hasForeignStaging(node)) ||
    (edited.some(({ where }) => where !== undefined) && evidence.whyNoKubernetes !== undefined && others.length === 0);
  // The other nodes are left out if the run would wait for one, or prune it. An edit of the file may concern them all.
  const isScoped =
    edited.length === 0 &&
    drifted.length > 0 &&
    evidence.nodes.some(
      (node) =>
        !changed.includes(node.name) && (!isUp(node) || (prunes && others.some((one) => one.node === node.name))),
    );
  const confirm = [
    ...new Set([
      ...drifted.flatMap((one) => consentsFor(one, one.effect, evidence)),
      ...edited.flatMap((one) => consentsFor(one, effectOfEdit(one, evidence), evidence)),
    ]),
  ];
  const flags = [...(prunes ? ['--prune'] : []), ...(isScoped ? ['--node', changed.join(',')] : [])];
  const pruned = others.filter(({ node }) => !isScoped || changed.includes(node));
  const from = nodeNames([...new Set(pruned.map(({ node }) => node))]);
  const text = pruned.length === 0 ? '' : `${listed(pruned.map(({ what }) => what))} from ${from}`;
  return {
    command: { ...cure('ichor apply', ...flags), ...(confirm.length > 0 && { confirm }) },
    alsoPruned: prunes ? text : undefined,
  };
}

/** A run changes a component's image only as an upgrade, which waits for a healthy cluster. So a wrong image is patched back. */
export function patchBack(difference: Drift): RemedyCommand | undefined {
  const { node, document, path, to } = difference;
  if (!isKubernetesImage(difference) || to === undefined || to === SECRET) return undefined;
  const head = document === 'v1alpha1' ? {} : { apiVersion: 'v1alpha1', kind: document };
  return cure(
    'ichor talosctl',
    node,
    '--',
    'patch',
    'machineconfig',
    '--patch',
    JSON.stringify({ ...head, ...nested(path.split('.'), to) }),
  );
}

function nested([key = '', ...rest]: readonly string[], value: string): object {
  return { [key]: rest.length === 0 ? value : nested(rest, value) };
}

export function hasForeignStaging({ facts: { config } }: Evidence['nodes'][number]): boolean {
  return config?.unwantedStored !== undefined && config.isStagedByIchor !== true;
}

function othersToPrune(drifted: readonly Drift[], { nodes }: Evidence): readonly { node: string; what: string }[] {
  const isWork = (one: Drift): boolean =>
    drifted.some((own) => own.node === one.node && settingName(own) === settingName(one));
  return nodes.flatMap((node) => [
    ...driftOn(node)
      .filter((one) => needsPrune(one) && canUndo(one) && !isWork(one))
      .map((one) => ({ node: node.name, what: `\`${settingName(one)}\`` })),
    ...(hasForeignStaging(node) ? [{ node: node.name, what: 'a staged config' }] : []),
  ]);
}

/** The user may change the setting or delete it, and deleting never asks for less. */
function effectOfEdit({ node, document, path }: Work['edited'][number], { nodes }: Evidence): ChangeEffect | undefined {
  const own = nodes.find(({ name }) => name === node);
  return own && effectOf({ document, path, change: 'removed' }, own.facts.talos ?? own.wanted.talos);
}

function consentsFor(
  { node, document, path }: Work['edited'][number],
  effect: ChangeEffect | undefined,
  evidence: Evidence,
): readonly string[] {
  const window = evidence.closedWindows?.includes(node) === true ? ['skip:window'] : [];
  const [only, second] = controlPlaneEvidence(evidence);
  switch (effect?.kind) {
    case 'reboot':
      return [`reboot:${node}`, ...window];
    case 'network':
      return [...(only?.name === node && second === undefined ? [`interrupt:${node}`] : []), ...window];
    case 'restart':
      return window;
    case 'kubernetes':
      return isKubernetesImage({ document, path, change: 'changed' }) ? window : ['sync:manifests'];
    default:
      return [];
  }
}

const MAX_NAMED = 4;

export function listed(texts: readonly string[]): string {
  const all = [...new Set(texts)];
  const more = all.length > MAX_NAMED ? ` and ${all.length - MAX_NAMED} more` : '';
  return `${all.slice(0, MAX_NAMED).join(', ')}${more}`;
}
