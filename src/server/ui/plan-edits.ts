/** The edit behind a plan: what differs between the file and the cluster, and which lines ask for it. */
import { componentsOf, type Component } from '../../app/outdated/components.ts';
import { compare, isExact } from '../../app/outdated/updates.ts';
import { linesOfKey, linesOfSetting } from '../../observe/machine-config/edited-lines.ts';
import { effectNote, effectOf } from '../../app/views/plan-settings.ts';
import { namesIn, type PlanViewInput } from '../../app/views/plan-view-input.ts';
import { nodesInProse, groupBy } from '../../base/node-names.ts';
import { outcomeOf, pendingDifferences, sends, traitsOf, type Step } from '../../lifecycle/core/index.ts';
import { nodeIn, valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { withItemsMatched } from '../../observe/machine-config/named-items.ts';
import { asWritten } from '../../observe/machine-config/as-written.ts';
import { withContentShown, type ConfigDifference } from '../../observe/machine-config/diff.ts';
import type { Difference, PlanView } from './model.ts';
import { isOfImage, isOfTalosVersion } from '../../talos/settings/outside-config.ts';
import { settingLabel } from '../../talos/settings/setting.ts';
import { imageDriftOf } from '../../app/views/images.ts';
import { upgrade } from '../../lifecycle/talos-upgrade/index.ts';
import { INSTALLER_IMAGE } from '../../talos/settings/rows/storage.ts';
import { shownArgument } from '../../talos/settings/shown.ts';

const MAX_LINES = 3;

type Bundle = Parameters<typeof linesOfSetting>[0]['bundle'];

type ImageDrift = NonNullable<ReturnType<typeof imageDriftOf>>;

interface Edit {
  readonly shown: Difference;
  readonly lines: readonly string[];
}

export class PlanEdits {
  readonly #input: PlanViewInput;
  readonly #bundle: Bundle;
  readonly #steps: ReadonlyMap<string | undefined, readonly Step[]>;
  readonly #components: readonly Component[];

  constructor(input: PlanViewInput, bundle: Bundle) {
    const { plan, cluster, observation } = input;
    this.#input = input;
    this.#bundle = bundle;
    this.#steps = groupBy([...plan.steps, ...(plan.held ?? []).map(({ step }) => step)], ({ node }) => node);
    this.#components = this.#steps.size === 0 ? [] : componentsOf(cluster, observation);
  }

  /** Nodes with the same differences share an entry. */
  differences(): PlanView['differences'] {
    const { plan, observation } = this.#input;
    const changed = observation.nodes.map((seen) => {
      const steps = this.#steps.get(seen.node) ?? [];
      const edits = [...this.#versions(seen), ...this.#image(seen.node, steps), ...this.#sent(seen.node, steps)];
      return { node: seen.node, why: undefined, edits };
    });

    // A difference without effect is no news on a node that changes, or waits for a change.
    const changing = new Set([...this.#steps.keys(), ...pendingDifferences(plan).map(({ node }) => node)]);
    const left = plan.differences
      .filter(({ node, isInert }) => isInert !== true || !changing.has(node))
      .map(({ node, why, differences }) => {
        const drift = differences.some(isOfImage) ? this.#imageDrift(node) : undefined;
        const ofImage = drift === undefined ? [] : this.#imageEdits(node, drift);

        // The image's extensions and arguments take the place of its schematic id, which says nothing to a reader.
        const isNamed = (one: ConfigDifference): boolean =>
          ofImage.length > 0 && !isOfTalosVersion(one) && (isOfImage(one) || INSTALLER_IMAGE.is(one));
        const others = differences.filter((one) => !isNamed(one));
        const texts = ofImage.length === 0 ? (drift?.text ?? []) : [];

        return { node, why: [why, ...texts].join('; '), edits: [...ofImage, ...this.#settings(node, others)] };
      });
    const all = [...changed, ...left].filter(({ edits }) => edits.length > 0);
    const groups = groupBy(all, ({ why, edits }) => JSON.stringify([why, edits.map(({ shown }) => shown)]));
    const addons = this.#components.flatMap((one) => (one.nodes === undefined ? this.#addonVersion(one) : []));

    return [
      ...[...groups.values()].map((alike) => ({
        nodes: namesIn(
          this.#input,
          alike.map(({ node }) => node),
          nodesInProse,
        ),
        why: alike[0].why,
        settings: alike[0].edits.map(({ shown }, index) => ({
          ...shown,
          where: linesText(alike.flatMap(({ edits }) => edits[index]?.lines ?? [])),
        })),
      })),
      ...(addons.length === 0
        ? []
        : [
            {
              nodes: 'the cluster',
              why: undefined,
              settings: addons.map(({ shown, lines }) => ({ ...shown, where: linesText(lines) })),
            },
          ]),
    ];
  }

  /** The step's fact, with the lines that ask for it. The node's own line is the edit only if the node is new. */
  reasonOf(step: Step): string {
    const { cluster } = this.#input;
    const { node = '', reason } = step;
    const { setsVersion: version, enrollsMachine } = traitsOf(step);
    const isNewVersion = version !== undefined && version.from !== version.to;
    const where = linesText([
      ...(enrollsMachine ? linesOfKey(cluster, ['nodes', node]) : []),
      ...(isNewVersion ? linesOfKey(cluster, ['nodes', node, version.product.toLowerCase()]) : []),
      ...[...this.#image(node, [step]), ...this.#sent(node, [step])].flatMap(({ lines }) => lines),
    ]);

    return where === undefined ? reason.fact : `${reason.fact} (${where})`;
  }

  #versions({ node, reached, facts }: NodeObservation): readonly Edit[] {
    const { cluster, plan } = this.#input;
    const spec = cluster.nodes.find(({ name }) => name === node);

    // A version that the plan leaves alone is listed with its reason.
    const isLeft = plan.differences.some((one) => one.node === node && one.differences.some(isOfImage));
    if (spec === undefined || reached.kind !== 'secure' || !this.#steps.has(node)) return [];

    const running = {
      talos: isLeft ? undefined : valueOf(facts.talos),
      kubernetes: valueOf(facts.kubernetesNode)?.kubelet,
    };

    return (['talos', 'kubernetes'] as const).flatMap((key) =>
      versionEdit(key, running[key], spec[key], linesOfKey(cluster, ['nodes', node, key])),
    );
  }

  #addonVersion({ name, path, file, running, unwritable }: Component): readonly Edit[] {
    if (unwritable !== undefined) return [];
    return versionEdit(`${name} version`, running[0], file, linesOfKey(this.#input.cluster, path));
  }

  /** The extensions that the steps add to the node's image, or remove from it. */
  #image(node: string, steps: readonly Step[]): readonly Edit[] {
    return upgrade
      .among(steps)
      .flatMap(({ args }) => this.#extensions(node, { added: args.addedExtensions, removed: args.removedExtensions }));
  }

  #imageEdits(node: string, { extensions, kernelArgs }: ImageDrift): readonly Edit[] {
    const shown = (texts: readonly string[]): readonly string[] => texts.map(shownArgument);

    return [
      ...this.#extensions(node, extensions),
      ...listEdits(
        'image.kernelArgs',
        { added: shown(kernelArgs.added), removed: shown(kernelArgs.removed) },
        () => [],
      ),
    ];
  }

  #extensions(node: string, change: ListChange): readonly Edit[] {
    const { cluster } = this.#input;
    const written = cluster.nodes.find((one) => one.name === node)?.image.extensions ?? [];

    return listEdits('image.extensions', change, (name) => {
      const index = written.findIndex((one) => one === name || one.endsWith(`/${name}`) || name.endsWith(`/${one}`));
      return index < 0 ? [] : linesOfKey(cluster, ['nodes', node, 'image', 'extensions', index], 4);
    });
  }

  #imageDrift(node: string): ImageDrift | undefined {
    const { cluster, observation } = this.#input;
    const spec = cluster.nodes.find(({ name }) => name === node);

    return spec && imageDriftOf(cluster, spec, observation);
  }

  /** The outcomes say what these settings need, so their effect is left out. */
  #sent(node: string, steps: readonly Step[]): readonly Edit[] {
    const seen = nodeIn(this.#input.observation, node);
    const isSent = (one: ConfigDifference): boolean =>
      steps.some((step) => sends(step, one) || Object.values(outcomeOf(step).documents ?? {}).includes(one.document));
    const sent = ((seen && valueOf(seen.facts.config))?.differences ?? []).filter(isSent);
    return this.#settings(node, sent).map(({ shown, lines }) => ({ shown: { ...shown, effect: undefined }, lines }));
  }

  #settings(node: string, differences: readonly ConfigDifference[]): readonly Edit[] {
    const { cluster } = this.#input;
    return withItemsMatched(differences).flatMap((difference) => {
      const lines = linesOfSetting({ cluster, bundle: this.#bundle }, node, difference);
      return asWritten(cluster, node, difference).map((one) => ({ shown: differenceOf(one), lines }));
    });
  }
}

interface ListChange {
  readonly added: readonly string[];
  readonly removed: readonly string[];
}

function listEdits(
  place: string,
  { added, removed }: ListChange,
  linesOf: (value: string) => readonly string[],
): readonly Edit[] {
  const shown = { place, from: undefined, to: undefined, effect: undefined };

  return [
    ...added.map((to): Edit => ({ shown: { ...shown, change: 'added', to }, lines: linesOf(to) })),
    ...removed.map((from): Edit => ({ shown: { ...shown, change: 'removed', from }, lines: [] })),
  ];
}

function versionEdit(
  place: string,
  from: string | undefined,
  to: string | undefined,
  lines: readonly string[],
): readonly Edit[] {
  if (from === undefined || to === undefined || !isExact(from) || !isExact(to) || compare(from, to) === 0) return [];
  return [{ shown: { place, change: 'changed', from, to, effect: undefined }, lines }];
}

function linesText(lines: readonly string[]): string | undefined {
  const all = [...new Set(lines)];
  return all.length === 0 ? undefined : `${all.slice(0, MAX_LINES).join(', ')}${all.length > MAX_LINES ? ', …' : ''}`;
}

/** The observer has already hidden the values that may be secret. */
export function differenceOf(difference: ConfigDifference): Difference {
  const { change, from, to } = withContentShown(difference);
  return {
    place: settingLabel(difference),
    change,
    from,
    to,
    effect: effectNote(effectOf(difference)),
  };
}
