/**
 * Detects registry settings that Talos would never use. Mirrors are looked up by an image's registry, and TLS and auth by the host actually
 * contacted.
 */
import { byRule } from '../../reference/rules/rules.ts';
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
    const registries = cluster.configOf(node)?.registries;
    if (registries === undefined) return [];
    return [...mirrorProblems(registries), ...hostProblems(registries), ...plainHttpProblems(registries)].map(
      ({ name, ...problem }) => {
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
      },
    );
  });
}

type NamedProblem = Problem & { readonly name: string };

function mirrorProblems({ mirrors }: EffectiveRegistries): readonly NamedProblem[] {
  return mirrors.flatMap(({ registry }) => {
    const correctName = HUB_NAMES.includes(hostOf(registry)) ? 'docker.io' : hostOf(registry);
    if (registry === '*' || registry === correctName) return [];
    const message = `the mirror for ${JSON.stringify(registry)} is never used: Talos looks up mirrors by the registry in the image name, \`${correctName}\``;
    return [unmatchedRegistryProblem(registry, message, correctName)];
  });
}

function hostProblems({ mirrors, tls, auth }: EffectiveRegistries): readonly NamedProblem[] {
  const mirrorHosts = mirrors.flatMap(({ endpoints }) => endpoints.map(hostOf));
  return [...new Set([...tls, ...auth])].flatMap((name) => {
    const host = hostOf(name);
    const isHub = host === 'docker.io' || (host !== HUB && HUB_NAMES.includes(host));
    // A different port counts as a different host.
    const other = mirrorHosts.includes(name)
      ? undefined
      : mirrorHosts.find((one) => one.split(':')[0] === host.split(':')[0]);
    const correctName = isHub && !mirrorHosts.includes(host) ? HUB : (other ?? host);
    if (name === '*' || name === correctName) return [];
    const message = `the configuration of the registry ${JSON.stringify(name)} is never used: certificates and credentials are looked up by the host that Talos connects to, \`${correctName}\``;
    return [unmatchedRegistryProblem(name, message, correctName)];
  });
}

/** TLS settings on an http:// mirror make Talos' `RegistryHosts` fail, so nothing is pulled from that registry. */
function plainHttpProblems({ mirrors, tls }: EffectiveRegistries): readonly NamedProblem[] {
  const plain = new Set(
    mirrors.flatMap(({ endpoints }) => endpoints.filter((endpoint) => /^http:\/\//i.test(endpoint)).map(hostOf)),
  );
  return tls
    .filter((name) => plain.has(hostOf(name)))
    .map((name) => ({
      name,
      ...byRule('registry-tls-over-http'),
      message: `the registry ${name} is reached over http:// and has TLS settings: Talos refuses that, and pulls no image from it`,
      hint: 'Remove the TLS settings, or write https:// in the mirror.',
    }));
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
