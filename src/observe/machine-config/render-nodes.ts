/** Renders the nodes' machine configs: plans each node's image, then generates its config. */
import { LOCAL_PATH_VOLUME } from '../../catalog/features/local-path.ts';
import { isAtLeastMinor, minorOf } from '../../catalog/version.ts';
import { IchorError } from '../../base/errors.ts';
import { earlierReleases, isBeyondTables, releaseWithTables } from '../../catalog/versions.ts';
import { createImagePlanner } from '../../images/node-image.ts';
import type { ImagePlan } from '../../images/plan-image.ts';
import { once } from '../../base/once.ts';
import { LAST_FORMAT, renderInFormOf } from '../../render/earlier-form.ts';
import type { RenderInput } from '../../render/layers.ts';
import { legacyFieldsIn, type LegacyField } from '../../render/legacy-fields.ts';
import { createRenderer, type RenderedNode, type Renderer } from '../../render/renderer.ts';
import type { NodeImage } from '../../render/settings/hardware.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import { hasDefaultDirectory, type ResolvedFeature } from '../../spec/node-features.ts';
import { configValues } from '../../talos/config-values.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import { errorsByKnownRules } from '../../talos/validate/validate.ts';
import { contextFor, encodeTyped, readDocuments } from '../../talos/values/document.ts';
import { splitNewerDocuments, withDocumentsOf, withUserVolumeOf } from './newer-documents.ts';
import { withEtcdFields } from './diff.ts';
import { absentDefaults, defaultsAfter, unaskedDefaults, withoutDefaults } from './new-defaults.ts';
import { formsIn } from './running-forms.ts';
import { defaultsOf } from './talos-defaults.ts';
import type { OlderForms } from './wanted-config.ts';
import { impliedKinds } from './trimmed-disks.ts';

export function renderInput(cluster: Cluster, node: NodeSpec, opened: OpenedSecrets): RenderInput {
  return createInputs(cluster, opened)(node);
}

/** Creates render inputs for many nodes. Nodes with the same image share one image plan. */
export function createInputs(cluster: Cluster, opened: OpenedSecrets): (node: NodeSpec) => RenderInput {
  const planOf = createImagePlanner(cluster);
  return (node) => ({ cluster, node, ...opened, image: nodeImageOf(planOf(node)) });
}

function nodeImageOf({ urls, modules, sysctls, kernelArgs }: ImagePlan): NodeImage {
  return { installer: urls.installer, modules, sysctls, kernelArgs };
}

export interface OpenedSecrets {
  readonly bundle: SecretsBundle;
  readonly features: readonly ResolvedFeature[];
  /** Include the config that features hold back while a node comes up. */
  readonly hasHeldBack?: boolean;
}

export function renderAll(
  cluster: Cluster,
  secrets: OpenedSecrets,
  nodes: readonly NodeSpec[] = cluster.nodes,
): ReadonlyMap<string, RenderedNode> {
  const render = createNodeRenderer(cluster, secrets);
  return new Map(nodes.map((node) => [node.name, render(node)]));
}

/** Renders one node at a time, so that a large cluster's configs are never all in memory. */
export function createNodeRenderer(cluster: Cluster, secrets: OpenedSecrets): (node: NodeSpec) => RenderedNode {
  const renderer = createRenderer({ cluster, ...secrets });
  const planOf = createImagePlanner(cluster);
  return (node) => {
    return renderer.render(node, nodeImageOf(planOf(node)));
  };
}

/** Makes `WantedConfig.older` for each node. */
export function createOlderForms(cluster: Cluster, secrets: OpenedSecrets): (node: NodeSpec) => OlderForms {
  const renderer = createRenderer({ cluster, ...secrets });
  const planOf = createImagePlanner(cluster);

  return (node) => {
    const formInputs = (): FormInputs => ({
      renderer,
      node,
      image: nodeImageOf(planOf(node)),
      hasDirectory: hasDefaultDirectory(cluster, node),
      implied: impliedKinds(node),
    });

    // Lazy and cached: few nodes need these formats, but those ask on every poll.
    const earlier = once(() => earlierForms(formInputs()));
    // A blank machine that still has the earlier Talos would refuse the implied documents.
    const forEarlierTalos = once(() =>
      impliedKinds(node).length === 0 ? [] : earlierForms({ ...formInputs(), implied: [] }),
    );
    const byRunning = new Map<string, readonly string[]>();
    const byFields = new Map<string, readonly string[]>();

    return (running) => {
      if (running === undefined)
        return [...byRunning.values(), earlier(), ...byFields.values(), forEarlierTalos()].flat();

      const fields = legacyFieldsIn(configValues(running) ?? []);
      const mixed = byFields.get(fields.join()) ?? formsWithFields(formInputs(), fields);
      byFields.set(fields.join(), mixed);
      const own = byRunning.get(running) ?? upgradedForms(formInputs(), running, mixed);
      byRunning.set(running, own);

      return [...own, ...earlier(), ...mixed];
    };
  };
}

interface FormInputs {
  readonly renderer: Renderer;
  readonly node: NodeSpec;
  readonly image: NodeImage;
  /** local-path gives the node a directory, which it leaves out when it renders for Talos 1.11. */
  readonly hasDirectory?: boolean;
  /** Kinds of the node's own Talos that join the earlier forms. */
  readonly implied?: readonly string[];
}

/**
 * The variants in the node's own format that fit the running config. A node never gains a default of a minor that kept the format, such as
 * DiskSMARTConfig, unless the file asks for it.
 */
function upgradedForms(formInputs: FormInputs, running: string, mixed: readonly string[]): readonly string[] {
  const { renderer, node, image } = formInputs;
  const own = runningForms(formInputs, running);
  const absent = isAtLeastMinor(LAST_FORMAT, minorOf(node.talos))
    ? []
    : absentDefaults(running, defaultsAfter(LAST_FORMAT));
  if (absent.length === 0) return own;

  const forms = [...formsOf(renderer.render(node, image)), ...own, ...mixed];
  return [...own, ...forms.map((form) => withoutUnasked(form, absent, node))];
}

function withoutUnasked(config: string, names: readonly string[], node: NodeSpec): string {
  const unasked = unaskedDefaults({ config, defaults: defaultsOf(node) });
  return withoutDefaults(
    config,
    unasked.filter((name) => names.includes(name)),
    node.talos,
  );
}

/** The config in the formats of earlier Talos versions, newest first. Skips formats that cannot express all of it. */
function earlierForms(
  { renderer, node, image, hasDirectory = false, implied = [] }: FormInputs,
  legacyFields: readonly LegacyField[] = [],
): readonly string[] {
  return earlierReleases(node.talos).flatMap((talos) =>
    unlessRefused(() => {
      if (isAtLeastMinor(talos, LAST_FORMAT)) {
        return formsOf(renderer.render(node, image, { legacyFields })).map((form) =>
          withEtcdFields(withoutUnasked(form, defaultsAfter(talos), node), node.talos),
        );
      }

      const { patches, newerKinds: patched } = splitNewerDocuments(node.patches, releaseWithTables(talos).minor);
      const newerKinds = new Set([...patched, ...implied]);
      const older = renderInFormOf(talos, { ...node, patches }, (one) => renderer.render(one, image, { legacyFields }));
      const forms = formsOf(older).map((form) => (older.notices.length === 0 ? form : respelled(form, node.talos)));
      const lacksDirectory = hasDirectory && !isAtLeastMinor(talos, '1.12');
      if (newerKinds.size === 0 && !lacksDirectory) return forms;

      const { config } = renderer.render(node, image);
      return forms
        .map((form) => withDocumentsOf(form, config, newerKinds))
        .map((form) => (lacksDirectory ? withUserVolumeOf(form, config, LOCAL_PATH_VOLUME) : form))
        .filter((form) => isValid(form, { renderer, node, image }));
    }),
  );
}

/**
 * Renders config variants with links, name servers or time servers as legacy fields, as other tools write them even for Talos 1.12 or later.
 * Invalid variants are dropped, since Talos rejects some of those fields if a patch adds the equivalent document.
 */
function formsWithFields(formInputs: FormInputs, legacyFields: readonly LegacyField[]): readonly string[] {
  const { renderer, node, image } = formInputs;
  if (legacyFields.length === 0 || !isAtLeastMinor(node.talos, '1.12')) return [];
  const own = unlessRefused(() => formsOf(renderer.render(node, image, { legacyFields })));
  return [...own, ...earlierForms(formInputs, legacyFields)].filter((form) => isValid(form, { renderer, node, image }));
}

/**
 * Renders config variants in which each patched setting has the same form (field or document) as in the running config. Empty if the result
 * equals the normal rendering.
 */
function runningForms({ renderer, node, image }: FormInputs, running: string): readonly string[] {
  const asDocument = node.patches.length === 0 ? undefined : formsIn(running);
  if (asDocument === undefined) return [];

  return unlessRefused(() => {
    const legacyFields = legacyFieldsIn(configValues(running) ?? []);
    const rendered = renderer.render(node, image, { asDocument, legacyFields });
    if (rendered.config === renderer.render(node, image).config) return [];
    return formsOf(rendered).filter((form) => isValid(form, { renderer, node, image }));
  });
}

/** The tables of an older format pass newer settings through as they are written. The node's own tables spell them as Talos does. */
function respelled(config: string, talos: string): string {
  const context = contextFor(talos);
  return encodeTyped(readDocuments(config, context), context);
}

function formsOf({ config, released }: RenderedNode): readonly string[] {
  return released === undefined ? [config] : [config, released];
}

function unlessRefused(make: () => readonly string[]): readonly string[] {
  try {
    return make();
  } catch (reason) {
    if (reason instanceof IchorError) return [];
    throw reason;
  }
}

/**
 * Whether Talos would accept this config variant, since it rejects some documents alongside the equivalent legacy fields. On a Talos newer
 * than Ichor's tables, errors that the normally rendered config also has are tolerated.
 */
function isValid(form: string, { renderer, node, image }: FormInputs): boolean {
  const options = { talos: node.talos, mode: node.platform === 'container' ? 'container' : 'metal' } as const;
  const count = errorsByKnownRules(form, options).length;
  if (count === 0) return true;
  return isBeyondTables(node.talos) && count <= errorsByKnownRules(renderer.render(node, image).config, options).length;
}
