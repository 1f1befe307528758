/** The fields that a topf template can read. A field whose value differs between topf's versions, or that Ichor lacks, is refused. */
import { IchorError } from '../../../base/errors.ts';
import { isRecord } from '../../../base/record.ts';
import { isSchematicId } from '../../../talos/schematic/schematic.ts';
import type { TopfNode, TopfProject } from './project.ts';

interface Resolved {
  /** The node's schematic id. It is empty while the schematic's own template runs. */
  readonly schematic: string;
  /** The Talos version that the node is assumed to run. */
  readonly talos: string;
  /** Returns all nodes. It is called only if a template reads them, since that turns their secrets into variables. */
  readonly nodes: () => readonly TopfNode[];
}

/** The values that stand for Go structs, with the fields that are computed or refused when a template reads them. */
const structs = new WeakMap<object, Readonly<Record<string, () => unknown>>>();

function struct(fields: object, computed: Readonly<Record<string, () => unknown>> = {}): object {
  structs.set(fields, computed);

  return fields;
}

function refuse(why: string): never {
  throw new IchorError('unsupported', why);
}

/** `RuntimeData` assumes that the node runs what the file says, whereas topf leaves it empty offline. */
export function templateData(project: TopfProject, node: TopfNode, { schematic, talos, nodes }: Resolved): unknown {
  // topf 0.6 gives the node's resolved id, and 0.7 the cluster's value as it is written.
  const { schematicId: written = '' } = project;
  const isSameId = isSchematicId(written) && (node.schematicId ?? written) === written;
  const runtime = struct({ TalosVersion: talos.replace(/^v/, ''), SchematicID: schematic, Stage: 'running' });

  return struct(
    {
      ClusterName: project.clusterName,
      ClusterEndpoint: project.clusterEndpoint,
      KubernetesVersion: project.kubernetesVersion,
      TalosVersion: project.talosVersion ?? '',
      Factory: project.factory ?? '',
      Platform: project.platform ?? '',
      SecureBoot: project.secureboot === true,
      Data: project.data,
      Node: struct({ ...nodeFields(node), ResolvedSchematicID: schematic, RuntimeData: runtime }),
    },
    {
      SchematicID: () =>
        isSameId
          ? schematic || written
          : refuse(
              '`.SchematicID` depends on the version of topf; for the id of the node, topf 0.7 has `.Node.ResolvedSchematicID`',
            ),
      Nodes: () =>
        project.nodesProvider === undefined
          ? nodes().map((one) => struct(nodeFields(one)))
          : refuse('`.Nodes` includes the nodes of `nodesProvider`, which Ichor does not run'),
    },
  );
}

function nodeFields(node: TopfNode): object {
  return {
    Host: node.host,
    IP: node.ip,
    Role: node.role,
    Data: node.data,
    Classes: node.classes,
    TalosVersion: node.talosVersion ?? '',
    SchematicID: node.schematicId ?? '',
    Factory: node.factory ?? '',
    Platform: node.platform ?? '',
    SecureBoot: node.secureboot === true,
  };
}

/** Resolves a field that is no plain key of its holder. Returns undefined for a key that the project's own data lacks. */
export function otherField(holder: unknown, name: string): { readonly value: unknown } | undefined {
  const computed = isRecord(holder) ? structs.get(holder) : {};
  if (computed === undefined || holder === null || holder === undefined) return undefined;
  if (Object.hasOwn(computed, name)) return { value: computed[name]?.() };

  const value = typeof holder === 'string' ? endpointField(holder, name) : undefined;

  return value === undefined ? refuse(`the field \`${name}\` is not supported`) : { value };
}

/** From topf 0.7 on, `.ClusterEndpoint` is Go's `url.URL`. JavaScript's `URL` would drop the port 443. */
function endpointField(url: string, name: string): string | undefined {
  const [, scheme, host, hostname, port = ''] = /^(https?):\/\/((\[[^\]]+\]|[^:/@]+)(?::(\d+))?)\/?$/.exec(url) ?? [];
  if (host === undefined) return undefined;

  return new Map([
    ['Scheme', scheme],
    ['Host', host],
    ['Hostname', hostname?.replaceAll(/[[\]]/g, '')],
    ['Port', port],
  ]).get(name);
}
