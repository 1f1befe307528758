/** Checks the SANs of the Talos and Kubernetes API certificates. Clients compare the SANs with the host that they connect to. */
import type { SourcePosition } from '../../base/errors.ts';
import type { Finding } from '../finding.ts';
import { isInside, parseIp } from '../ip.ts';
import type { NodeSpec } from '../model.ts';
import { textsAt } from '../patch-facts.ts';
import type { ConfigRule, ConfiguredCluster, Problem } from './rule.ts';
import { firstSourcePosition } from './rule.ts';

export const certNameRule: ConfigRule = {
  name: 'certificate SANs are host names or addresses',
  check: (cluster) => cluster.nodes.flatMap((node) => checkNode(cluster, node)),
};

const IN_PATCHES = [['machine', 'certSANs'], ['cluster', 'apiServer', 'certSANs'], ['certExtraSANs']];

function checkNode(cluster: ConfiguredCluster, node: NodeSpec): readonly Finding[] {
  const names = new Set(cluster.configOf(node)?.kubernetes.certSANs);
  // Check only the names that the user wrote. Other rules validate the endpoint and the VIP, which Ichor adds.
  return writtenNames(cluster, node).flatMap(({ name, where }) => {
    const problem = names.has(name) ? problemOf(name) : undefined;
    return problem === undefined ? [] : [{ ...problem, node: node.name, where }];
  });
}

interface WrittenName {
  readonly name: string;
  readonly where: SourcePosition | undefined;
}

function writtenNames(cluster: ConfiguredCluster, node: NodeSpec): readonly WrittenName[] {
  const ofCluster = cluster.certSANs.map((name, index) => ({
    name,
    where: firstSourcePosition(cluster, ['certSANs', index]),
  }));
  const ofNode = node.certSANs
    .filter((name) => !cluster.certSANs.includes(name))
    .map((name) => ({
      name,
      where: firstSourcePosition(cluster, ['nodes', node.name, 'certSANs'], ['nodes', node.name]),
    }));
  const patched = cluster
    .patchesOf(node)
    .documents.flatMap((document) =>
      IN_PATCHES.flatMap((path) =>
        textsAt(document.value, ...path).map((name, index) => ({ name, where: document.place([...path, index]) })),
      ),
    );

  return [...ofCluster, ...ofNode, ...patched];
}

function problemOf(name: string): Problem | undefined {
  // Talos' `CertSANSpec` treats anything that is not an IP address as a DNS name.
  if (parseIp(name) !== undefined || /^(\*\.)?[a-z0-9_]([a-z0-9_.-]*[a-z0-9_])?\.?$/i.test(name)) return undefined;

  const hint = hintFor(name);
  if (/[^ -~]/.test(name))
    return {
      severity: 'error',
      rule: 'cert-name',
      message: `the certificate name ${JSON.stringify(name)} has characters that certificates do not allow. Talos could not issue the certificate, so its APIs would not start`,
      hint: hint ?? 'Write the name in Punycode (xn--…).',
    };

  return {
    severity: 'warning',
    rule: 'cert-name',
    message: `the certificate name ${JSON.stringify(name)} is not a host name or address, so no client can use it`,
    hint,
  };
}

/** Suggests the bare host if the name is a URL or `host:port`. */
function hintFor(name: string): string | undefined {
  if (name.includes('/') && isInside(name.split('/')[0] ?? '', name))
    return 'Write the addresses one by one. A certificate cannot cover a network.';
  const url = name.includes('://') ? name : `https://${name}`;
  if (!URL.canParse(url)) return undefined;
  const { hostname } = new URL(url);
  return hostname === '' || hostname === name ? undefined : `Write \`${hostname}\`.`;
}
