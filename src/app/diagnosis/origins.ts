/** Adds to the evidence what tells where its faults come from. For a cluster without such a fault, it renders and reads nothing. */
import { messageOf } from '../../base/errors.ts';
import { isRecord } from '../../base/record.ts';
import { findProblems } from '../../health/diagnose.ts';
import type { Evidence, FileSetting } from '../../health/evidence.ts';
import { readEditedObjects } from '../../health/gather/edited-objects.ts';
import type { GatherOptions } from '../../health/gather/gather.ts';
import { quotedPart } from '../../health/origin/match.ts';
import { pathOf, questionOf, type Question } from '../../health/origin/trace.ts';
import { INLINE_MANIFESTS } from '../../health/rules/settings.ts';
import { controlPlaneEvidence, isUp } from '../../health/search.ts';
import { manifestsIn, objectText, referenceOf } from '../../kubernetes/addons/manifests.ts';
import { renderInput } from '../../observe/machine-config/render-nodes.ts';
import { settingId } from '../../observe/machine-config/diff.ts';
import { defaultsOf } from '../../observe/machine-config/talos-defaults.ts';
import { settingLeaves, settingsOfFile } from '../../render/provenance.ts';
import { plainObject } from '../../spec/import/machine-configs.ts';
import { textAt } from '../../talos/effective/accessors.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import { samplesFor, sampleValues } from '../../spec/node-features.ts';
import { configValues } from '../../talos/config-values.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import { type SettingName, nameOfSpelling, overlapsSetting } from '../../talos/settings/setting.ts';

interface Sources extends Pick<GatherOptions, 'sessions'> {
  readonly cluster: Cluster;
  readonly bundle: SecretsBundle;
}

export async function withOrigins(evidence: Evidence, sources: Sources, signal: AbortSignal): Promise<Evidence> {
  const questions = findProblems(evidence).map((problem) => questionOf(problem, evidence));
  const nodes = evidence.nodes.map((node) => {
    const own = questions.filter(
      (one) => (one.patterns.length > 0 || one.readsManifests) && one.nodes.includes(node.name),
    );
    const spec = sources.cluster.nodes.find(({ name }) => name === node.name);
    if (spec === undefined || own.length === 0) return node;
    return { ...node, wanted: { ...node.wanted, settings: fileSettings(spec, own, sources) } };
  });
  const traced = { ...evidence, nodes };

  return questions.some(({ readsObjects }) => readsObjects) ? withEditedObjects(traced, sources, signal) : traced;
}

/** The evidence gets no value of the config, except a word that it has already. */
function fileSettings(
  node: NodeSpec,
  questions: readonly Question[],
  { cluster, bundle }: Sources,
): readonly FileSetting[] {
  const features = samplesFor(cluster);
  const samples = sampleValues(cluster);
  const running = cluster.running?.configOf(node.name);
  const settings =
    cluster.running === undefined
      ? settingsOfFile(renderInput(cluster, node, { bundle, features })).map((one) => ({
          ...one,
          where: `${one.where.file}:${one.where.line}`,
        }))
      : runningSettings(node, running ?? '');

  return settings.flatMap(({ value, where, ...place }) => {
    const asking = questions.filter(({ patterns }) =>
      patterns.some((pattern) => overlapsSetting(place, pathOf(pattern))),
    );
    const hasSecret = samples.some((sample) => value.includes(sample));
    const isManifest = isInlineManifest(place) && questions.some(({ readsManifests }) => readsManifests);
    if (asking.length === 0 && !hasSecret && !isManifest) return [];

    return {
      ...place,
      where,
      hasSecret: hasSecret || undefined,
      objects: isManifest ? objectsIn(value) : undefined,
      value: isInlineManifest(place) ? undefined : quotedPart(asking.map(({ text }) => text).join('\n'), value),
    };
  });
}

/** The settings in which a node's config differs from what Talos generates. */
function runningSettings(node: NodeSpec, config: string) {
  const isDefault = defaultsOf(node)(config);
  return (configValues(config) ?? []).filter(isRecord).flatMap((whole) => {
    const document = [textAt(whole, 'kind') ?? 'v1alpha1', textAt(whole, 'name') ?? []].flat().join('/');
    return settingLeaves(plainObject(whole)).flatMap(({ keys, value }) => {
      const path = keys
        .map((key) => (typeof key === 'number' ? `[${key}]` : `.${key}`))
        .join('')
        .slice(1);
      const firstEntry = keys.findIndex((key) => typeof key === 'number');
      const steps = (firstEntry < 0 ? keys : keys.slice(0, firstEntry)).map(String);

      return isDefault(settingId(document, steps)) ? [] : { document, path, value, where: node.name };
    });
  });
}

function isInlineManifest(place: SettingName): boolean {
  return INLINE_MANIFESTS.some((pattern) => overlapsSetting(place, nameOfSpelling(pattern)));
}

function objectsIn(manifest: string): readonly string[] {
  return (configValues(manifest) ?? []).flatMap((document) => {
    try {
      return manifestsIn(document, 'an inline manifest').map(referenceOf).map(objectText);
    } catch {
      // The rule `manifest-fails` reports an invalid manifest.
      return [];
    }
  });
}

const CALL_MS = 10_000;

async function withEditedObjects(evidence: Evidence, { sessions }: Sources, signal: AbortSignal): Promise<Evidence> {
  const server = evidence.kubernetes && sessions.kubernetes()?.objects;
  const plane = controlPlaneEvidence(evidence).find(isUp);
  const session = plane && (await sessions.talos(plane.name, signal));
  if (server === undefined || session === undefined) return evidence;

  try {
    const edited = await readEditedObjects(session, server, { signal, timeoutMs: CALL_MS });
    return { ...evidence, changedObjects: [...(evidence.changedObjects ?? []), ...edited] };
  } catch (reason) {
    signal.throwIfAborted();
    return { ...evidence, unread: [...evidence.unread, `edits of Talos's objects: ${messageOf(reason)}`] };
  }
}
