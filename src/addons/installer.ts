/**
 * Puts add-ons into the cluster. Rendered objects are kept for the run: a step that has to wait in the middle continues with the same
 * objects.
 */
import { applyAddon, type Addon, type AddonOutcome } from '../kubernetes/addons/apply.ts';
import { readInventory } from '../kubernetes/addons/inventory.ts';
import type { KubernetesSession } from '../kubernetes/port.ts';
import type { Clock } from '../base/system.ts';
import type { ReadNodeFile } from './cluster-helm.ts';
import { makeAddon, type AddonSources } from './make-addon.ts';
import type { Recipe } from './recipe.ts';

export interface InstallOptions {
  readonly session: KubernetesSession;
  /** Of the recipe. */
  readonly digest: string;
  /** `settingDigests` of the recipe. */
  readonly settings?: string;
  /** Takes fields back that others have changed. */
  readonly force: boolean;
  readonly signal: AbortSignal;
  readonly readNodeFile?: ReadNodeFile;
  report(message: string): void;
}

export class AddonInstaller {
  readonly #sources: AddonSources;
  readonly #clock: Clock;
  readonly #made = new Map<string, Addon>();

  constructor(sources: AddonSources, clock: Clock) {
    this.#sources = sources;
    this.#clock = clock;
  }

  async install(recipe: Recipe, options: InstallOptions): Promise<AddonOutcome> {
    const { session, digest, settings, force, signal } = options;
    const addon = this.#made.get(digest) ?? (await this.#make(recipe, options));
    this.#made.set(digest, addon);
    return applyAddon(session.objects, { ...addon, ...(settings !== undefined && { settings }) }, { signal, force });
  }

  async #make(recipe: Recipe, { session, digest, signal, report, readNodeFile }: InstallOptions): Promise<Addon> {
    const before = await readInventory(session.objects, recipe.name, { signal });
    // `cilium 1.20.0`
    const [product, installed] = before?.title.split(' ') ?? [];
    const { source } = recipe;
    report(source.kind === 'chart' ? `rendering the chart ${source.chart}` : 'reading its manifests');
    return makeAddon(recipe, {
      sources: this.#sources,
      session,
      clock: this.#clock,
      signal,
      report,
      digest,
      ...(readNodeFile && { readNodeFile }),
      ...(product === recipe.product && installed !== undefined ? { installed } : {}),
      ...(before?.digest === undefined ? {} : { installedDigest: before.digest }),
    });
  }
}
