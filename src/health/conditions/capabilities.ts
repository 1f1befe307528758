/** Builds the checks for the images, hardware and features in the cluster spec. */
import { findHardware } from '../../catalog/hardware/hardware.ts';
import { probesOfFeature, probesOfHardware } from '../../catalog/probes/capability-probes.ts';
import type { Cluster } from '../../spec/model.ts';
import { featuresOf } from '../../spec/node-features.ts';
import type { FeatureDefinition } from '../../catalog/features/feature.ts';
import { IchorError, messageOf } from '../../base/errors.ts';
import type { ConfigMap, KubernetesSession, NamespacedName } from '../../kubernetes/port.ts';
import type { HealthCheck, HealthInput } from '../check.ts';
import { createNodeReaders } from '../probes/node-readers.ts';
import { extensionServices } from './extension-services.ts';
import { firmware } from './firmware.ts';
import { imageContent } from './image-content.ts';
import { capabilityCheck, type ClusterFacts, type ExpectedCapability } from './promises.ts';

/** The checks share cached node reads, so build them anew for each health evaluation. */
export function capabilityChecks(input: HealthInput): readonly HealthCheck[] {
  const nodes = createNodeReaders(input.signal);
  const cluster = clusterFacts(input);

  return [
    imageContent(nodes),
    extensionServices(nodes),
    firmware(nodes),
    ...[...expectedHardware(input.cluster), ...expectedFeatures(input.cluster)].map((expected) =>
      capabilityCheck(expected, nodes, cluster),
    ),
  ];
}

function expectedHardware({ nodes }: Cluster): readonly ExpectedCapability[] {
  const names = [...new Set(nodes.flatMap(({ hardware }) => hardware))];
  return names.flatMap((name) => {
    const lookup = findHardware(name);
    if (lookup.kind === 'unknown') return [];

    const own = nodes.filter(({ hardware }) => hardware.includes(name));
    const expected = own.map((spec) => ({ spec, probes: probesOfHardware(lookup.profile, spec.talos) }));

    return expected.some(({ probes }) => probes.length > 0)
      ? [{ kind: 'hardware', name, nodes: expected } as const]
      : [];
  });
}

function expectedFeatures(cluster: Cluster): readonly ExpectedCapability[] {
  const perNode = cluster.nodes.flatMap((spec) =>
    featuresOf(cluster, spec)
      .filter(({ definition }) => definition.isJudgedByRules !== true)
      .map(({ feature, definition, use }) => ({
        name: feature.name,
        spec,
        probes: probesOfFeature(definition, use),
        installation: definition.inCluster === undefined ? undefined : installationHint(definition),
      })),
  );
  const names = [...new Set(perNode.map(({ name }) => name))];

  return names.map((name) => {
    const nodes = perNode.filter((node) => node.name === name);
    const installation = nodes[0]?.installation;
    return { kind: 'feature', name, nodes, installation };
  });
}

function installationHint({ name, files, addon }: FeatureDefinition): string {
  if (addon !== undefined && files === undefined)
    return `set \`features: {${name}: {install: true}}\` to let Ichor install it`;
  return files === undefined
    ? `you must install it yourself (see \`ichor explain ${name}\`)`
    : `\`ichor export feature ${name}\` writes the files to install it`;
}

function clusterFacts({ kubernetes, signal }: HealthInput): ClusterFacts {
  const configMaps = new Map<string, Promise<ConfigMap | undefined>>();
  let listed: Promise<Awaited<ReturnType<ListNodes>> | string> | undefined;
  const list = async (): Promise<Awaited<ReturnType<ListNodes>> | string> => {
    if (kubernetes.kind === 'closed') return kubernetes.why;
    try {
      return await kubernetes.session.nodes({ signal });
    } catch (reason) {
      signal.throwIfAborted();
      return messageOf(reason);
    }
  };

  return {
    async nodeOf(node) {
      const nodes = await (listed ??= list());
      if (typeof nodes === 'string') return nodes;

      const address = node.kind === 'open' ? node.address : undefined;
      const found = nodes.find(
        ({ name, internalIps }) => name === node.spec.name || (address !== undefined && internalIps.includes(address)),
      );

      return found ?? 'Kubernetes has no such node';
    },
    async configMap(place) {
      if (kubernetes.kind === 'closed') throw new IchorError('unreachable', kubernetes.why);
      const key = `${place.namespace}/${place.name}`;
      const known = configMaps.get(key) ?? findConfigMap(kubernetes.session, place, signal);
      configMaps.set(key, known);
      return known;
    },
  };
}

type ListNodes = Extract<HealthInput['kubernetes'], { readonly kind: 'open' }>['session']['nodes'];

/** A feature that somebody else has installed may be in any namespace. */
async function findConfigMap(
  session: KubernetesSession,
  place: NamespacedName,
  signal: AbortSignal,
): Promise<ConfigMap | undefined> {
  const usual = await session.configMap(place, { signal });
  if (usual !== undefined) return usual;
  const query = { apiVersion: 'v1', plural: 'configmaps', fieldSelector: `metadata.name=${place.name}` };
  const namespace = (await session.objects.list(query, { signal }))[0]?.metadata.namespace;
  return namespace === undefined ? undefined : session.configMap({ ...place, namespace }, { signal });
}
