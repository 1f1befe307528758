/** Checks what a rollback may break, besides etcd. */
import { imageVersion } from '../../catalog/kubernetes-upgrade.ts';
import { compareVersions, isAtLeastMinor, minorOf } from '../../catalog/version.ts';
import { OLDEST, releaseWithTables, supportsKubernetes } from '../../catalog/versions.ts';
import { bootEntriesOf } from '../../observe/facts/boot-entries.ts';
import { nodeIn, valueOf, type NodeObservation, type Observation } from '../../observe/facts/observation.ts';
import { kubernetesImages } from '../../observe/machine-config/kubernetes-images.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { readActiveAndStoredConfigs } from '../../talos-api/resources/machine-config.ts';
import { newlyRefusedSettings } from '../../talos/validate/newly-refused.ts';
import { openNode } from '../core/step/change-node.ts';
import { requestConsent, wasPlanned, type Draft } from '../core/step/draft.ts';
import type { StepTools } from '../core/step/step-context.ts';
import { configNamesEarlierImage, isOlderMinor, otherImageOf, type OtherImage } from './other-image.ts';
import { reinstallText } from '../../catalog/reinstall.ts';

/** The settings that the other image would refuse, by name only, since their values may be secret. */
export interface RefusedSettings {
  readonly active: readonly string[];
  /** In the config for the next boot. */
  readonly stored: readonly string[];
}

const NOTHING_REFUSED: RefusedSettings = { active: [], stored: [] };

/** Validates the node's configs as its other image would. Undefined if they cannot be read. */
export async function readRefusedSettings(
  { reach }: StepTools,
  { observation, node }: { readonly observation: Observation; readonly node: string },
  signal: AbortSignal,
): Promise<RefusedSettings | undefined> {
  const seen = nodeIn(observation, node);
  const other = seen && olderImageOf(seen);
  const runs = seen && valueOf(seen.facts.talos);
  if (other === undefined || runs === undefined) return NOTHING_REFUSED;

  const open = await openNode(node, { reach, signal });
  const configs = open && (await readActiveAndStoredConfigs(open.session, open.options));
  if (configs === undefined) return undefined;

  const isListed = isAtLeastMinor(other.talos, OLDEST.minor);
  const talos =
    other.isKnown && isListed ? other.talos : `v${(isListed ? releaseWithTables(other.talos) : OLDEST).patch}`;
  const newlyRefused = (text: string): readonly string[] => {
    const accepted = unsupportedImages(runs, text);
    const images = unsupportedImages(talos, text).filter((name) => !accepted.includes(name));

    return [...newlyRefusedSettings(text, { runs, next: talos }), ...images];
  };
  const { active, persistent = active } = configs;

  return { active: newlyRefused(active.text), stored: newlyRefused(persistent.text) };
}

/** Requires consent if the node may fail to start after the rollback. Call it once the node's other steps are planned. */
export function rollbackFindings(
  draft: Draft,
  seen: NodeObservation,
  refused: RefusedSettings | undefined,
): readonly Finding[] {
  const other = olderImageOf(seen);
  if (other === undefined) return [];
  const names = refused?.[wasPlanned(draft, `unstage-config/${seen.node}`) ? 'active' : 'stored'];
  return [...configFindings(draft, seen.node, other, names), ...unsupportedKubernetes(seen, other)];
}

/** The image that a rollback boots, in words, as far as it is known. */
export function rollbackTarget(seen: NodeObservation): string | undefined {
  const { booted = '', next = '', menu = [] } = bootEntriesOf(seen) ?? {};
  if (next !== booted) return `the running image, which replaces ${next} as the default`;

  const entry = menu.includes(booted) ? menu.find((one) => one !== booted) : undefined;
  if (entry !== undefined) return `the previous image (${entry})`;

  const other = otherImageOf(seen);
  const runs = valueOf(seen.facts.talos);
  if (other === undefined || runs === undefined) return undefined;
  if (other.isKnown) return `the previous image of Talos ${other.talos}`;

  return isOlderMinor(other, runs) ? undefined : `the previous image of Talos ${minorOf(runs)}`;
}

/** The other image, if it may refuse what the running one accepts. Even patch releases add settings. */
function olderImageOf(seen: NodeObservation): OtherImage | undefined {
  const other = otherImageOf(seen);
  const runs = valueOf(seen.facts.talos);
  if (other === undefined || runs === undefined) return undefined;
  if (other.isKnown) return compareVersions(other.talos, runs) < 0 ? other : undefined;
  return isOlderMinor(other, runs) && !configNamesEarlierImage(seen) ? other : undefined;
}

/** Up to 1.13, Talos checks the Kubernetes versions only in a config that is sent to it. */
function unsupportedImages(talos: string, text: string): readonly string[] {
  return [...(isAtLeastMinor(talos, '1.14') ? kubernetesImages(text) : [])].flatMap(([component, image]) => {
    const version = imageVersion(image);
    return version === undefined || supportsKubernetes(talos, version) ? [] : `${component} ${version}`;
  });
}

function configFindings(
  draft: Draft,
  node: string,
  other: OtherImage,
  refused: readonly string[] | undefined,
): readonly Finding[] {
  if (refused?.length === 0) return [];

  const more = refused !== undefined && refused.length > 3 ? ` and ${refused.length - 3} more` : '';
  const why =
    refused === undefined
      ? 'may refuse its config, which could not be read'
      : `refuses its config (${refused.slice(0, 3).join(', ')}${more})`;
  const message = `${rollbackText(node, other)}, which ${why}: the node would then not boot`;
  const instead = `set the older \`talos:\`, and run ${reinstallText(node, { wholeDisk: false })}.`;
  const hint = other.isKnown
    ? `Instead, ${instead}`
    : `The rollback is safe if the node's other image is newer than Talos ${minorOf(other.talos)}, for example when you undo an earlier rollback. If it is not newer, ${instead}`;
  requestConsent(draft, {
    action: 'downgrade',
    subject: `${node}/config`,
    node,
    loss: message,
    need: 'required',
    hint,
  });

  return [{ ...byRule('config-no-way-back'), message, node }];
}

function unsupportedKubernetes({ node, facts }: NodeObservation, other: OtherImage): readonly Finding[] {
  const kubelet = valueOf(facts.kubernetesNode)?.kubelet;
  if (kubelet === undefined || supportsKubernetes(other.talos, kubelet)) return [];

  return [
    {
      severity: 'warning',
      rule: 'kubernetes-outside-range',
      message: `${rollbackText(node, other)}, which does not support its Kubernetes ${kubelet}`,
      hint: 'The rollback does not downgrade Kubernetes. Upgrade the node again soon.',
      node,
    },
  ];
}

function rollbackText(node: string, { talos, isKnown }: OtherImage): string {
  return isKnown ? `${node} rolls back to Talos ${talos}` : `${node} may roll back to Talos ${minorOf(talos)}`;
}
