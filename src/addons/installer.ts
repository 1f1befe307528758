/** Previews, installs, restarts and removes add-ons. Each chart is rendered once for a command, and each manifest is downloaded once. */
import { IchorError, messageOf } from '../base/errors.ts';
import { timeoutSignal, type Clock } from '../base/system.ts';
import { tryParseVersion } from '../catalog/version.ts';
import type { AddonOutcome } from '../kubernetes/addons/apply.ts';
import { handOver } from '../kubernetes/addons/hand-over.ts';
import { writeInventory } from '../kubernetes/addons/inventory.ts';
import { KindResolver } from '../kubernetes/addons/kinds.ts';
import { referenceOf, isCrd } from '../kubernetes/addons/manifests.ts';
import { listWorkloads, type AddonPreview } from '../kubernetes/addons/observe.ts';
import { removeAddon, type RemovalOutcome, type AddonRemovalOptions } from '../kubernetes/addons/remove.ts';
import { baselineOf, hasNewConfig, rollsOutAutomatically } from '../kubernetes/addons/stale-pods.ts';
import type { KubernetesSession } from '../kubernetes/port.ts';
import { acceptedClasses, readGatewayApi, usesGatewayApi } from './cilium-gateway.ts';
import { chartVersion, isLocalChart, previewChart, type ChartPreview } from './helm/commands.ts';
import { createPodHelm, removeHelmPod, type ReadNodeFile, type FindEgress } from './helm/pod.ts';
import { type Helm, withRetriedDownloads } from './helm/port.ts';
import { uninstallRelease, type HelmRun } from './helm/release.ts';
import { install, type InstallOptions } from './install.ts';
import { findReleaseObjects, isOwnObject, readLiveAddon, type LiveAddon } from './live-addon.ts';
import { addonConfigReaders, staleReaders } from './observe.ts';
import { immutableChanges } from './obstacles.ts';
import { readPlainManifests } from './plain-manifests.ts';
import type { Recipe } from './recipe.ts';
import { buildChartRequest, wantedVersion } from './release-changes.ts';
import type { AddonSources } from './sources.ts';
import { isSyncObject, syncNow } from './sync-now.ts';
import type { Report } from '../base/report.ts';
import { withChartLogins } from './helm/login.ts';
import { agentImagesIn } from './agent-images.ts';
import { GitItems } from './chain/git-items.ts';
import { fixedValueChanges } from './cilium-fixed-values.ts';
import { readHelmRevision } from '../kubernetes/helm-releases.ts';
import { storageOf } from './helm/records.ts';

export interface AddonCall {
  readonly session: KubernetesSession;
  readonly signal: AbortSignal;
  readonly readNodeFile?: ReadNodeFile;
  readonly egressTo?: FindEgress;
  readonly report: Report;
}

/** The time limit for a preview, so that a slow chart repository cannot stall a plan. */
const PREVIEW_TIMEOUT_MS = 30_000;

export class AddonInstaller {
  readonly sources: AddonSources;
  readonly gitItems: GitItems;
  readonly #clock: Clock;
  readonly #digest: (text: string) => string;
  readonly #rendered = new Map<string, ChartPreview>();
  /** Serialises the Helm pods, so that only one runs at a time. */
  #lastPod: Promise<unknown> = Promise.resolve();

  constructor(sources: AddonSources, clock: Clock, digest: (text: string) => string) {
    this.sources = sources;
    this.gitItems = new GitItems(sources);
    this.#clock = clock;
    this.#digest = digest;
  }

  /** Previews a change to the add-on. A preview is read-only, so it never falls back to a Helm pod. */
  async preview(
    recipe: Recipe,
    addon: LiveAddon,
    session: KubernetesSession,
    parent: AbortSignal,
  ): Promise<AddonPreview> {
    const preview = await this.#dryRun(recipe, addon, session, parent);
    if (!usesGatewayApi(recipe)) return preview;
    const version = preview.version ?? wantedVersion(recipe, addon.version);
    const { newlyMissing } = await readGatewayApi(session.objects, addon, version, parent);
    const gatewayClasses = await acceptedClasses(session.objects, parent, recipe);
    return { ...preview, gatewayApi: { missingKinds: newlyMissing, gatewayClasses } };
  }

  async #dryRun(
    recipe: Recipe,
    addon: LiveAddon,
    session: KubernetesSession,
    parent: AbortSignal,
  ): Promise<AddonPreview> {
    const helm = withChartLogins(this.sources.helm, this.sources.chartLogin);
    const signal = timeoutSignal(PREVIEW_TIMEOUT_MS, parent);

    try {
      const chartRequest = buildChartRequest(recipe, addon);
      const { objects } = await this.#render(recipe, addon, { helm, session, signal });
      const found = await findReleaseObjects(
        new KindResolver(session.objects),
        [...objects, ...recipe.objects],
        (chartRequest ?? recipe.source).namespace,
        signal,
      );
      const own = found.filter(({ live }) => live && (addon.otherOwner !== undefined || isOwnObject(addon, live)));
      const isUnpinned = chartRequest !== undefined && tryParseVersion(chartRequest.version ?? '') === undefined;
      const fixedValues = own.flatMap(({ live, applied }) =>
        live?.kind === 'ConfigMap' && live.metadata.name === 'cilium-config' ? fixedValueChanges(live, applied) : [],
      );

      return {
        immutable: await immutableChanges(session.objects, own, signal),
        fixedValues: fixedValues.length > 0 ? fixedValues : undefined,
        version: isUnpinned ? await chartVersion(helm, chartRequest, session, signal) : undefined,
      };
    } catch (reason) {
      parent.throwIfAborted();
      return { immutable: [], failure: messageOf(reason) };
    }
  }

  /** The images that the add-on's agents need, and that its running workloads do not have. */
  async agentImages(recipe: Recipe, call: AddonCall): Promise<readonly string[]> {
    const run = await this.#prepareHelm(call);
    const addon = await this.#read(recipe.name, recipe, call);
    const running = agentImagesIn(addon.released.flatMap(({ live }) => live ?? []));
    const { objects } = await this.#render(recipe, addon, run);
    return agentImagesIn(objects).filter((image) => !running.includes(image));
  }

  /** Removes Ichor's ownership marks from objects that have a new owner, and returns their count. */
  async handOver(recipe: Recipe, call: AddonCall): Promise<number> {
    const addon = await this.#read(recipe.name, recipe, call);
    return (await handOver(call.session.objects, recipe.name, call.signal, (live) => isOwnObject(addon, live))).length;
  }

  async install(recipe: Recipe, installOptions: InstallOptions, call: AddonCall): Promise<AddonOutcome> {
    const run = await this.#prepareHelm(call);
    const addon = await this.#read(recipe.name, recipe, call);
    const render = (): Promise<ChartPreview> => this.#render(recipe, addon, run);
    const outcome = await install({
      ...run,
      ...installOptions,
      recipe,
      addon,
      render,
      sources: this.sources,
      digest: this.#digest,
    });
    if (outcome.kind === 'applied' && addon.plain.length + addon.released.length > 0)
      await this.#finish(recipe, addon, call);

    return outcome;
  }

  /** Installs the recipe's chart with the values of an earlier revision. `digest` is that of the recipe which the revision came from. */
  async restoreValues(
    recipe: Recipe,
    { revision, digest }: { readonly revision: number; readonly digest: string },
    call: AddonCall,
  ): Promise<AddonOutcome> {
    const { sourceFor: _, keptValues: __, firstValues: ___, source, ...rest } = recipe;
    const { release, otherOwner } = await this.#read(recipe.name, recipe, call);
    const place = release && { ...storageOf(release), revision };
    const values = place && (await readHelmRevision(call.session.objects, place, { signal: call.signal }))?.values;
    if (values === undefined || source.kind !== 'chart' || otherOwner !== undefined)
      throw new IchorError(
        'failed',
        `the Helm release of ${recipe.title} has a new owner, or has lost its revision ${revision}`,
        {
          hint: 'Undo the change in the cluster file, and run `ichor apply`.',
        },
      );

    // The files of a local chart may have changed too, so the result matches no recipe.
    const recipeDigest = recipe.contents === undefined ? digest : 'reverted';
    const options = { recipeDigest, overwrites: false, adopts: false, onlyRepairs: false };

    return this.install({ ...rest, source: { ...source, values } }, options, call);
  }

  /** Restarts like `kubectl rollout restart`, so each workload follows its own update strategy. */
  async restart(recipe: Recipe, call: AddonCall): Promise<void> {
    const {
      session: { objects: server },
      signal,
    } = call;
    const addon = await this.#read(recipe.name, recipe, call);
    const stale = await staleReaders(addon, { server, signal, sources: this.sources, digest: this.#digest });
    const annotations = { 'kubectl.kubernetes.io/restartedAt': new Date(this.#clock.now()).toISOString() };

    for (const { name, workload } of stale.filter(rollsOutAutomatically)) {
      const address = await new KindResolver(server).addressOf(referenceOf(workload), { signal });
      if (address !== undefined)
        await server.merge(address, { spec: { template: { metadata: { annotations } } } }, { signal });
      call.report(`restarting ${name}`);
    }
  }

  async remove(
    name: string,
    wants: Pick<AddonRemovalOptions, 'provisioner' | 'announcement'>,
    call: AddonCall,
  ): Promise<RemovalOutcome> {
    const run = await this.#prepareHelm(call);
    const { released } = await this.#read(name, undefined, call);

    return removeAddon(call.session.objects, name, call.signal, {
      ...wants,
      released: released.map(({ reference }) => reference),
      uninstall: (place, announce) => uninstallRelease(place, run, announce),
    });
  }

  /**
   * Runs after a change. Drops the saved config digests (`baseline`) of workloads that need no restart, and makes the GitOps tool try
   * a new source or new credentials.
   */
  async #finish(recipe: Recipe, before: LiveAddon, call: AddonCall): Promise<void> {
    const {
      session: { objects: server },
      signal,
    } = call;
    const after = await this.#read(recipe.name, recipe, call);
    if (after.inventory === undefined) return;

    const { baseline = {} } = after.inventory;
    const due = addonConfigReaders(after).filter((reader) => hasNewConfig(reader, baseline, this.#digest));
    await writeInventory(
      server,
      recipe.name,
      { ...after.inventory, baseline: baselineOf(due, baseline, this.#digest) },
      { signal },
    );
    const known = [...before.plain.flatMap(({ live }) => live ?? []), ...(before.inventory?.foreign ?? [])];
    const secretsOf = ({ plain }: LiveAddon): string =>
      JSON.stringify(plain.flatMap(({ live }) => (live?.kind === 'Secret' ? [live['data']] : [])));

    // A root that has never synced has no sync recorded as due.
    const hasNewSecrets = secretsOf(before) !== secretsOf(after) && known.some(isSyncObject);
    if (recipe.name !== 'gitops' || !(hasNewSecrets || after.inventory.isSyncDue === true)) return;

    const syncs = await findReleaseObjects(new KindResolver(server), recipe.objects, recipe.source.namespace, signal);
    if (!(await syncNow(server, syncs, this.#clock, signal)))
      call.report(
        `warning: ${recipe.title} has not tried the new ${hasNewSecrets ? 'credentials' : 'source'} yet`,
        'notice',
      );
  }

  async #read(name: string, recipe: Recipe | undefined, { session, signal }: AddonCall): Promise<LiveAddon> {
    const workloads = await listWorkloads(session.objects, { signal });
    return readLiveAddon(session.objects, { name, recipe, workloads }, signal);
  }

  async #render(
    recipe: Recipe,
    addon: LiveAddon,
    { helm, session, signal }: Omit<HelmRun, 'report'>,
  ): Promise<ChartPreview> {
    const { source } = recipe;
    const version = wantedVersion(recipe, addon.version);
    const chartRequest = buildChartRequest(recipe, addon);
    const key = JSON.stringify([chartRequest ?? source, version]);
    const rendered =
      this.#rendered.get(key) ??
      (source.kind === 'files'
        ? {
            crds: [],
            objects: await readPlainManifests(source, version, { sources: this.sources, session, signal }),
          }
        : await previewChart(helm, chartRequest ?? { ...source, version }, session, signal));
    this.#rendered.set(key, rendered);
    if (recipe.item?.role !== 'crds') return rendered;

    // Some charts give their CRDs a namespace.
    const objects = [...rendered.crds, ...rendered.objects].filter(isCrd).map((crd) => {
      const { namespace: _, ...metadata } = crd.metadata;
      return { ...crd, metadata };
    });

    return { ...rendered, crds: [], objects };
  }

  /** Removes any Helm pod left by a killed run. Returns a Helm that runs locally and falls back to a pod. */
  async #prepareHelm(call: AddonCall): Promise<HelmRun> {
    await this.#runExclusively(() => removeHelmPod(call.session.objects, call.signal));
    const podHelm = createPodHelm({
      clock: this.#clock,
      image: this.sources.helmImage,
      readNodeFile: call.readNodeFile,
      egressTo: call.egressTo,
    });
    const inPod = withRetriedDownloads(podHelm, this.#clock);
    const helm: Helm = (command, session, signal) =>
      this.sources.helm(command, session, signal).catch((reason: unknown) => {
        const isLocal = command.source !== undefined && isLocalChart(command.source);
        if (!(reason instanceof IchorError) || reason.code !== 'not-found' || isLocal) throw reason;
        call.report(`there is no \`helm\` on the PATH: a pod in the cluster runs \`helm ${command.args[0]}\``);
        return this.#runExclusively(() => inPod(command, session, signal));
      });

    return { ...call, helm: withChartLogins(helm, this.sources.chartLogin) };
  }

  #runExclusively<T>(task: () => Promise<T>): Promise<T> {
    const result = this.#lastPod.then(task, task);
    this.#lastPod = result;
    return result;
  }
}
