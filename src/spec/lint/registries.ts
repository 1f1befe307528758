/**
 * Detects registry settings that Talos would never use. Mirrors are looked up by an image's registry, and TLS and auth by the host actually
 * contacted.
 */
import { byRule } from '../../reference/rules/rules.ts';
import type { EffectiveConfig } from '../../talos/effective/effective-config.ts';
import type { EffectiveRegistries } from '../../talos/effective/registries.ts';
import type { Finding } from '../finding.ts';
import { findingIn, type ConfigRule, type ConfiguredCluster, type Problem } from './rule.ts';

export const registryRules: readonly ConfigRule[] = [
  { name: 'registry settings use the names that Talos looks up', check: checkRegistries },
];

/** The host that serves Docker Hub images (containerd's `DefaultHost`), and names often mistaken for it. */
const HUB = 'registry-1.docker.io';
const HUB_NAMES = [HUB, 'index.docker.io', 'hub.docker.com', 'www.docker.com', 'registry.hub.docker.com'];

function checkRegistries(cluster: ConfiguredCluster): readonly Finding[] {
  return cluster.nodes.flatMap((node) => {
    const effective = cluster.configOf(node);
    if (effective === undefined) return [];

    const { registries } = effective;
    return [
      ...mirrorProblems(registries),
      ...pathProblems(registries),
      ...hostProblems(effective, registries.tls),
      ...hostProblems(effective, registries.auth),
      ...plainHttpProblems(effective),
    ].map(({ name, ...problem }) => {
      const config = [
        ['machine', 'registries', 'mirrors', name],
        ['machine', 'registries', 'config', name],
      ];
      const document = cluster
        .patchesOf(node)
        .documents.findLast((one) => one.kind.startsWith('Registry') && one.name === name);
      const where = document?.place(['name']);
      const finding = findingIn(
        cluster,
        { ...problem, node: node.name },
        { node, config, spec: [['nodes', node.name]] },
      );

      return where === undefined ? finding : { ...finding, where };
    });
  });
}

type NamedProblem = Problem & { readonly name: string };

function pathProblems({ mirrors }: EffectiveRegistries): readonly NamedProblem[] {
  return mirrors
    .filter(({ withoutApi }) => withoutApi !== undefined)
    .map(({ registry }) => ({
      ...byRule('mirror-without-api-path'),
      name: registry,
      message: `the mirror for ${JSON.stringify(registry)} has \`overridePath\`, but no \`/v2\` in its URL. Talos does not add it, so the registry finds no image`,
      hint: 'Remove `overridePath`, or write the whole path of the API, such as `https://harbor.example/v2/proxy`.',
    }));
}

/** A setting under an unusual name is deliberate if the usual name has that setting too. */
function mirrorProblems({ mirrors }: EffectiveRegistries): readonly NamedProblem[] {
  const names = mirrors.map(({ registry }) => registry);
  return names.flatMap((registry) => {
    const correctName = HUB_NAMES.includes(hostOf(registry)) ? 'docker.io' : hostOf(registry);
    if (registry === '*' || names.includes(correctName)) return [];
    const message = `the mirror for ${JSON.stringify(registry)} is not used for images of \`${correctName}\`: Talos looks up mirrors by the registry in the image name`;
    return [unmatchedRegistryProblem(registry, message, correctName)];
  });
}

function hostProblems(config: EffectiveConfig, names: readonly string[]): readonly NamedProblem[] {
  const mirrorHosts = config.registries.mirrors.flatMap(({ endpoints }) => endpoints.map(hostOf));
  // The name `docker.io` works for the images of pods, but not for those that Talos pulls itself.
  const coversHub = names.includes('docker.io') && !registriesOfTalos(config).includes('docker.io');

  return names.flatMap((name) => {
    if (name === '*' || mirrorHosts.includes(name)) return [];

    const host = hostOf(name);
    const isHub = (host === 'docker.io' || HUB_NAMES.includes(host)) && !mirrorHosts.includes(host);

    // A missing port is a likely mistake, but another port is another registry.
    const correctName = isHub ? HUB : (mirrorHosts.find((one) => one.startsWith(`${host}:`)) ?? host);
    if (names.includes(correctName) || (isHub && coversHub)) return [];

    const message = `the configuration of the registry ${JSON.stringify(name)} is not used for \`${correctName}\`: certificates and credentials are looked up by the host that Talos connects to`;
    return [unmatchedRegistryProblem(name, message, correctName)];
  });
}

/** TLS settings on an http:// mirror make Talos' `RegistryHosts` fail. Pods' images are pulled by containerd, which does not mind. */
function plainHttpProblems(config: EffectiveConfig): readonly NamedProblem[] {
  const { mirrors, tls } = config.registries;
  const own = registriesOfTalos(config);
  const plain = mirrors
    .filter(({ registry }) => registry === '*' || own.includes(registry))
    .flatMap(({ endpoints }) => endpoints.filter((endpoint) => /^http:\/\//i.test(endpoint)).map(hostOf));

  return tls
    .filter((name) => plain.includes(hostOf(name)))
    .map((name) => ({
      name,
      ...byRule('registry-tls-over-http'),
      message: `the registry ${name} is reached over http:// and has TLS settings. Talos refuses that, and pulls none of its own images from it`,
      hint: 'Remove the TLS settings, or write https:// in the mirror.',
    }));
}

/** The registries of the installer, etcd and Kubernetes, which Talos pulls from itself. */
function registriesOfTalos({ installer, etcd, kubernetes }: EffectiveConfig): readonly string[] {
  const images = [installer, etcd.image, ...Object.values(kubernetes.parts).map(({ image }) => image)];
  return ['ghcr.io', 'gcr.io', 'registry.k8s.io', ...images.filter((image) => image !== undefined).map(registryOf)];
}

function registryOf(image: string): string {
  return /^(localhost|[^/]*[.:][^/]*)\//.test(image) ? hostOf(image) : 'docker.io';
}

function unmatchedRegistryProblem(name: string, message: string, correctName: string): NamedProblem {
  return { name, ...byRule('registry-never-matches'), message, hint: `Write \`${correctName}\`.` };
}

function hostOf(text: string): string {
  return (
    text
      .replace(/^[a-z]+:\/\//i, '')
      .split('/')[0]
      ?.toLowerCase() ?? text
  );
}
