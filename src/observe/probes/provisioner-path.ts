/**
 * Checks that local-path-provisioner stores data on the node's dedicated volume. Follows the provisioner's rules: a node's entry overrides the
 * default, and without either it refuses (rancher/local-path-provisioner provisioner.go, getPathOnNode).
 */
import * as z from 'zod';
import type { NodeProbe } from '../../catalog/probes/probe.ts';
import type { ConfigMap } from '../../kubernetes/port.ts';
import { fails, holds, waits, type ProbeAnswer } from './answer.ts';

type ProvisionerPath = Extract<NodeProbe, { readonly kind: 'provisioner-path' }>;

export interface PathFacts {
  /** The node's name in Kubernetes. */
  readonly nodeName: string;
  readonly config: ConfigMap | undefined;
  /** The volume's mount point; undefined while it is unmounted. */
  readonly mountedAt: string | undefined;
}

const paths = z.object({
  nodePathMap: z.array(z.object({ node: z.string(), paths: z.array(z.string()) })).optional(),
});
const schema = paths.extend({ storageClassConfigs: z.record(z.string(), paths).optional() });

export function judgeProvisionerPath(probe: ProvisionerPath, facts: PathFacts): ProbeAnswer {
  const { configMap, volume } = probe;
  const { config, mountedAt, nodeName } = facts;
  if (config === undefined) return waits(`there is no ConfigMap ${configMap} in any namespace`);

  const folders = foldersOf(config, nodeName);
  if (folders === undefined) return fails(`the config.json of ConfigMap ${configMap} cannot be read`);
  if (folders.length === 0)
    return fails(`local-path-provisioner refuses volumes here: its nodePathMap has neither ${nodeName} nor a default`);

  if (mountedAt === undefined)
    return fails(`${volume} is not mounted, but the provisioner already uses ${folders.join(', ')}`);

  const stray = folders.find((folder) => folder !== mountedAt && !folder.startsWith(`${mountedAt}/`));
  return stray === undefined
    ? holds(`local-path-provisioner creates volumes in ${folders.join(', ')}, where ${volume} is mounted`)
    : fails(`local-path-provisioner creates volumes in ${stray}, but ${volume} is mounted at ${mountedAt}`);
}

/** The node's directories across all storage classes. Undefined if the provisioner's config is invalid. */
function foldersOf({ data }: ConfigMap, nodeName: string): readonly string[] | undefined {
  const parsed = schema.safeParse(parseJson(data['config.json']));
  if (!parsed.success) return undefined;

  const { storageClassConfigs = {}, ...plain } = parsed.data;
  return [plain, ...Object.values(storageClassConfigs)].flatMap(({ nodePathMap = [] }) => {
    const entry =
      nodePathMap.find(({ node }) => node === nodeName) ??
      nodePathMap.find(({ node }) => node === 'DEFAULT_PATH_FOR_NON_LISTED_NODES');
    return entry?.paths ?? [];
  });
}

function parseJson(text: string | undefined): unknown {
  try {
    return text === undefined ? undefined : JSON.parse(text);
  } catch {
    return undefined;
  }
}
