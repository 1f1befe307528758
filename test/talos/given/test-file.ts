/** Derives the test cluster's file from the user's. Ichor never sees the original, and only a kept stack refers to files beside it. */
import { stringify } from 'yaml';
import { IchorError } from '../../../src/base/errors.ts';
import { fieldsOf, type Fields } from '../../../src/base/record.ts';
import { readTextFileIfThere } from '../../../src/base/text-file.ts';
import { configOf, loadConfigured } from '../../../src/render/configured.ts';
import { readLayers, resolveNodes, type ReadFile } from '../../../src/spec/layers.ts';
import { controlPlanes, wantedIp, type Cluster, type NodeSpec, type SecretReference } from '../../../src/spec/model.ts';
import { parseSecretReference } from '../../../src/spec/secret-reference.ts';
import { plainValue } from '../../../src/spec/tree.ts';
import { at } from '../shared/fields.ts';
import { apiServerAt } from '../shared/witness.ts';
import { CLUSTER_KEYS, keptImage, keptKeys, keptPatches, NETWORK_KEYS, NODE_KEYS, STACK } from './kept-settings.ts';
import { StackMover } from './kept-stack.ts';

export interface TestFile {
  readonly content: Fields;
  readonly cluster: Cluster;
  /** Whether it has the CNI, GitOps, features and volumes of the user's file. */
  readonly keepsStack: boolean;
  /** The names of the settings that the test cluster does not get. */
  readonly leftOut: readonly string[];
  /** The secrets of the kept settings, by the environment variable from which `content` takes each. */
  readonly variables: ReadonlyMap<string, SecretReference>;
}

export async function readTestFile(
  path: string,
  readFile: ReadFile = readTextFileIfThere,
  { keepsStack = false } = {},
): Promise<TestFile> {
  const original = await load(path, readFile);
  const { tree } = readLayers(path, readFile);
  const { nodes: entries, network, ...top } = fieldsOf(tree && plainValue(resolveNodes(tree).tree));
  const leftOut = new Set<string>();
  const stack = keepsStack ? new StackMover(original, leftOut) : undefined;
  const nodes = Object.fromEntries(
    original.nodes.map((node) => [node.name, entryOf(node, fieldsOf(at(entries, node.name)), leftOut, stack)]),
  );
  const used = Object.keys(original.variables ?? {}).filter((name) => JSON.stringify(nodes).includes(`\${${name}}`));
  const content = {
    ...keptKeys(top, CLUSTER_KEYS, leftOut),
    ...stack?.take(top, STACK.clusterKeys),
    endpoint: endpointOf(original),
    secrets: 'secrets.yaml',
    ...(original.nodes.every(({ role }) => role === 'controlplane') && { scheduling: true }),
    ...(used.length > 0 && { variables: Object.fromEntries(used.map((name) => [name, { env: `GIVEN_${name}` }])) }),
    network: {
      ...keptKeys(fieldsOf(network), NETWORK_KEYS, leftOut, 'network.'),
      ...stack?.take(fieldsOf(network), STACK.networkKeys, ['network']),
    },
    nodes,
  };

  // The nodes' entries have taken these over.
  for (const key of [...NODE_KEYS, 'class', 'classes', 'variables']) leftOut.delete(key);
  if (keepsStack)
    for (const key of [...STACK.clusterKeys, ...STACK.nodeKeys, ...STACK.networkKeys.map((name) => `network.${name}`)])
      leftOut.delete(key);

  if (content.endpoint === original.endpoint.url) leftOut.delete('endpoint');
  if (original.nodes.every(({ kubernetes }) => kubernetes === original.kubernetes)) leftOut.delete('kubernetes');

  const variables = used.flatMap((name) => {
    const file = original.originOf(['variables', name])?.where?.file ?? path;
    const reference = parseSecretReference(at(top, 'variables', name), file);
    return reference === undefined ? [] : [[`GIVEN_${name}`, reference] as const];
  });
  const name = `${path} without ${[...leftOut].join(', ') || 'its secrets'}`;
  const cluster = await load(name, (wanted) => (wanted === name ? renderFile(content) : readFile(wanted)));

  return {
    content,
    cluster,
    keepsStack,
    leftOut: [...leftOut].sort(),
    variables: new Map([...variables, ...(stack?.secrets ?? [])]),
  };
}

export function renderFile(content: Fields): string {
  return stringify(content, { aliasDuplicateObjects: false, lineWidth: 0 });
}

export function addressOf(node: NodeSpec): string {
  const ip = wantedIp(node);
  if (ip !== undefined) return ip;

  throw new IchorError(
    'invalid-input',
    `${node.name} has no fixed address, so talosctl could not check it after a reboot`,
    {
      hint: 'Give it a static address, or `address: { reserved: IP }`.',
    },
  );
}

/** Every address that the node takes, including its VIPs. */
export function claimedAddresses(cluster: Cluster, node: NodeSpec): readonly string[] {
  const { links = [], vips = [] } = configOf(cluster, node) ?? {};
  const all = [addressOf(node), ...links.flatMap(({ addresses }) => addresses), ...vips];
  return [...new Set(all.map(withoutPrefix))];
}

export function withoutPrefix(address: string): string {
  return address.replace(/\/\d+$/, '');
}

function entryOf(node: NodeSpec, written: Fields, leftOut: Set<string>, stack: StackMover | undefined): Fields {
  const patches = node.patches.flatMap(({ text }) => keptPatches(text, leftOut, stack !== undefined));
  const outside = /\b(wireguard|hcloud|equinixMetal)["']?:/.exec(
    [stringify(written['links'] ?? []), ...patches].join('\n'),
  )?.[1];
  if (outside !== undefined)
    throw new IchorError(
      'refused',
      `a link of ${node.name} has \`${outside}\`, which could take over the tunnel or address of another machine`,
      {
        hint: 'Remove it in a copy of the file, and pass that copy.',
      },
    );

  return {
    ...keptKeys(written, NODE_KEYS, leftOut),
    ...keptImage(written, node, leftOut),
    ...stack?.take(written, STACK.nodeKeys, ['nodes', node.name]),
    platform: node.platform,
    patches,
  };
}

/** A name or a load balancer may lead to another cluster, so the endpoint is always an address that the control planes hold. */
function endpointOf(cluster: Cluster): string {
  const planes = controlPlanes(cluster);
  const own = [
    ...planes.map(addressOf),
    ...planes.flatMap((node) => configOf(cluster, node)?.vips ?? cluster.network.vip ?? []),
  ];
  return apiServerAt(own.find((ip) => ip === cluster.endpoint.host) ?? own[0] ?? '');
}

/** Lint errors are left to `ichor apply`, since they may be about settings that are left out. */
async function load(path: string, readFile: ReadFile): Promise<Cluster> {
  const { cluster, findings } = await loadConfigured({ path, readFile });
  if (cluster !== undefined) return cluster;
  const errors = findings.filter(({ severity }) => severity === 'error').map(({ message }) => message);
  throw new IchorError('invalid-input', `${path} is not valid: ${errors.join('; ')}`, {
    hint: 'Correct the file. `ichor check` shows where.',
  });
}
