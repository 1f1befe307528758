/** Renders configs for the config server from the current cluster file, on request. */
import { IchorError } from '../../base/errors.ts';
import { compareIdentity } from '../../observe/facts/identity.ts';
import type { ConfigSource, FoundNode } from '../../netboot/http/config-server.ts';
import type { RequestingMachine } from '../../netboot/http/machine.ts';
import type { RenderedNode } from '../../render/renderer.ts';
import { hasErrors } from '../../spec/load.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import { createNodeRenderer, type OpenedSecrets } from '../../observe/machine-config/render-nodes.ts';
import type { ClusterSource, ServerHost } from './host.ts';
import { createBundleCheck } from './served-bundle.ts';

/** A loaded cluster with its opened secrets, cached until the file changes. */
interface Prepared {
  readonly cluster: Cluster;
  readonly secrets: OpenedSecrets;
  readonly render: (node: NodeSpec) => RenderedNode;
}

/** Always uses the bundle from startup, since its CA signed the server's certificate. */
export function createConfigSource(host: ServerHost, source: ClusterSource, bundle: SecretsBundle): ConfigSource {
  const { file } = source;
  const requireCurrentBundle = createBundleCheck(host, source, bundle);
  let prepared: Promise<Prepared> | undefined;
  let preparedOf: Cluster | undefined;

  async function readCluster(): Promise<Cluster> {
    const { cluster, findings } = await source.read();
    if (cluster !== undefined && !hasErrors(findings)) return cluster;
    throw new IchorError('invalid-input', `${file} has errors: \`ichor check\` lists them`);
  }

  function prepare(cluster: Cluster): Promise<Prepared> {
    if (prepared === undefined || preparedOf !== cluster) {
      preparedOf = cluster;
      prepared = source.openFeatures(cluster).then((features) => {
        const secrets = { bundle, features };
        return { cluster, secrets, render: createNodeRenderer(cluster, secrets) };
      });

      // After a failure the next request tries again.
      prepared.catch(() => (preparedOf = undefined));
    }
    return prepared;
  }

  return {
    find: async (machine) => findNode(await readCluster(), machine),
    async render(name) {
      const { cluster, secrets, render } = await prepare(await readCluster());
      const node = cluster.nodes.find((candidate) => candidate.name === name);
      if (node === undefined) throw new IchorError('not-found', `${file} has no node ${name} any more`);

      await requireCurrentBundle(cluster);
      const rendered = render(node);
      const findings = source.verify(cluster, new Map([[name, rendered]]), secrets);
      const broken = findings.find(({ severity }) => severity === 'error');
      if (broken !== undefined)
        throw new IchorError('invalid-input', `Talos would refuse the config of ${name}: ${broken.message}`);

      return rendered.config;
    },
  };
}

/** Matches a machine to a node by its reported identity, falling back to the MAC that the request came from. */
export function findNode(cluster: Cluster, machine: RequestingMachine): FoundNode {
  const { mac, neighbour } = machine;
  const named = nodesWith(cluster, machine, mac);
  const [node, ...others] =
    named.length > 0 || neighbour === undefined ? named : nodesWith(cluster, machine, neighbour);
  if (node === undefined) return { kind: 'none', why: `no node of ${cluster.file} matches this machine` };
  if (others.length > 0)
    return { kind: 'none', why: `${[node, ...others].map(({ name }) => name).join(' and ')} both match this machine` };

  return { kind: 'node', node: node.name, macs: node.identity.macs.map((known) => known.toLowerCase()) };
}

function nodesWith(
  cluster: Cluster,
  { uuid, serial }: RequestingMachine,
  mac: string | undefined,
): readonly NodeSpec[] {
  const identity = {
    macs: mac === undefined ? [] : [mac],
    uuid,
    serial,
  };
  return cluster.nodes.filter((node) => compareIdentity(node, identity).kind === 'same');
}
