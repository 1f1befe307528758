/**
 * The settings of a Kubernetes component that change together with its image. The file's values are written for the file's minor, and the
 * running one may refuse them. Beside a patch release they are ordinary changes, which a failed pod test can take back.
 */
import { basename } from 'node:path/posix';
import { imageVersion } from '../../catalog/kubernetes-upgrade.ts';
import { isBootStuck } from '../../observe/facts/node-state.ts';
import { laggingComponents } from '../../observe/facts/not-in-effect.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { withContentShown, type ConfigDifference } from '../../observe/machine-config/diff.ts';
import { isIssuerChange } from '../../observe/facts/new-endpoint.ts';
import {
  changesForm,
  componentConfiguredBy,
  filesReadBy,
  isImageOf,
  kubernetesImages,
  type ImageComponent,
} from '../../observe/machine-config/kubernetes-images.ts';
import { SYNC_MANIFESTS } from '../core/consent/consent.ts';
import { configOf, type Draft } from '../core/step/draft.ts';
import { isSameMinor } from '../core/step/revert-method.ts';
import { isRegistrationOnlyTaint, isSendable } from './config-differences.ts';
import { isWholeDocument, nameOfDocument, entryIndex } from '../../talos/settings/setting.ts';
import { MACHINE_FILES, ETC_FILES } from '../../talos/settings/rows/host.ts';

/** The component whose upgrade makes this change. Undefined for a change that waits for none. */
export function upgradeAwaitedBy(
  draft: Draft,
  observed: NodeObservation,
  difference: ConfigDifference,
): ImageComponent | undefined {
  const config = valueOf(observed.facts.config);
  if (config === undefined || !isSendable(difference, config)) return undefined;

  const component =
    componentConfiguredBy(difference, config.differences) ?? readerOfFile(difference, config.differences);
  if (component === undefined || !takesSettingsAlong(draft, observed, component) || isDown(observed, component))
    return undefined;
  if (component === 'kube-proxy' && draft.input.confirmed?.has(SYNC_MANIFESTS) !== true) return undefined;

  // These changes have an order of their own, and every version accepts them.
  if (isIssuerChange(difference) || isRegistrationOnlyTaint('controlplane', difference)) return undefined;

  return component;
}

export function settingsWithImage(
  draft: Draft,
  observed: NodeObservation,
  component: ImageComponent,
): readonly ConfigDifference[] {
  return (valueOf(observed.facts.config)?.differences ?? []).filter(
    (difference) => upgradeAwaitedBy(draft, observed, difference) === component,
  );
}

/** A document that replaces the component's section has its image, so that comes with a patch release too. */
function takesSettingsAlong(draft: Draft, observed: NodeObservation, component: ImageComponent): boolean {
  const { config, kubernetesParts } = observed.facts;
  const differences = valueOf(config)?.differences ?? [];
  const hasNewForm = changesForm(component, differences);
  if (!hasNewForm && !differences.some((one) => isImageOf(component, one))) return false;
  if (kubernetesParts.kind === 'unread') return true;

  // A worker's config may have the settings of components that it does not run.
  const runs = versionOf(observed, component);
  const wants = imageVersion(kubernetesImages(configOf(draft, observed.node)).get(component) ?? '');
  if (runs === undefined || wants === undefined || runs === wants) return false;

  return hasNewForm || !isSameMinor(runs, wants);
}

function versionOf({ facts }: NodeObservation, component: ImageComponent): string | undefined {
  return imageVersion(valueOf(facts.kubernetesParts)?.find(({ name }) => name === component)?.wantedImage ?? '');
}

/**
 * A change may repair a component that is down. The controller manager and the scheduler also exit while their API server is away or has just
 * been upgraded, which is no fault of their settings.
 */
function isDown(observed: NodeObservation, component: ImageComponent): boolean {
  const failing = laggingComponents(observed).map(({ part }) => part);
  if (component === 'kube-apiserver') return failing.includes(component);
  if (component !== 'kubelet')
    return (
      failing.includes(component) &&
      !failing.includes('kube-apiserver') &&
      versionOf(observed, component) === versionOf(observed, 'kube-apiserver')
    );

  const service = valueOf(observed.facts.services)?.find(({ id }) => id === 'kubelet');
  const isBooting = valueOf(observed.facts.stage)?.stage === 'booting' && !isBootStuck(observed);
  return failing.includes(component) || (service !== undefined && service.health !== 'healthy' && !isBooting);
}

/** The component that reads a file which changes or goes, if one of its own changes names that file. A new file harms nothing, so it comes first. */
function readerOfFile(difference: ConfigDifference, all: readonly ConfigDifference[]): ImageComponent | undefined {
  if (!ETC_FILES.has(difference) || (difference.change === 'added' && isWholeDocument(difference))) return undefined;
  const name = basename(nameOfDocument(difference) ?? '');
  return all.flatMap((one) => (mentions(one, name) ? (componentConfiguredBy(one, all) ?? []) : []))[0];
}

function mentions(difference: ConfigDifference, name: string): boolean {
  const { from = '', to = '' } = withContentShown(difference);
  return `${from} ${to}`.includes(`/${name}`);
}

/**
 * The new or changed entries of `machine.files` that a component may read once it has its new settings. Talos writes them only at a boot, and
 * the component would not start without them.
 */
export function missingFiles(draft: Draft, observed: NodeObservation): readonly ConfigDifference[] {
  const config = valueOf(observed.facts.config);
  const changes = (config?.differences ?? []).filter(
    (difference) => difference.change !== 'removed' && MACHINE_FILES.has(difference),
  );
  if (config === undefined || changes.length === 0) return [];

  const components = new Set(config.differences.flatMap((one) => upgradeAwaitedBy(draft, observed, one) ?? []));
  const read = [...components].flatMap((component) => filesReadBy(configOf(draft, observed.node), component));

  return changes.filter((difference) => {
    const index = entryIndex(difference);
    return index === undefined ? read.length > 0 : read.includes(index);
  });
}
