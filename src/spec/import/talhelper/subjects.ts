/** Maps each comment in talconfig.yaml to the matching path in the cluster file. */
import type { PlainMap } from '../plain-yaml.ts';
import type { Remark } from '../remarks.ts';
import { linesOf, type FileComment } from './comments.ts';
import type { Project, ProjectNode } from './project.ts';

type KeyPath = readonly string[];

const CLUSTER_KEY_PATHS: Readonly<Record<string, KeyPath>> = {
  clusterName: ['name'],
  talosVersion: ['talos'],
  kubernetesVersion: ['kubernetes'],
  endpoint: ['endpoint'],
  domain: ['network', 'domain'],
  allowSchedulingOnMasters: ['scheduling'],
  allowSchedulingOnControlPlanes: ['scheduling'],
  clusterPodNets: ['network', 'pods'],
  clusterSvcNets: ['network', 'services'],
  cniConfig: ['network', 'cni'],
  nodes: ['nodes'],
  patches: ['patches'],
};

const NODE_KEY_PATHS: Readonly<Record<string, KeyPath>> = {
  ipAddress: ['address'],
  installDisk: ['install', 'disk'],
  installDiskSelector: ['install', 'disk'],
  nodeLabels: ['labels'],
  nodeAnnotations: ['annotations'],
  nodeTaints: ['taints'],
  nameservers: ['nameservers'],
  certSANs: ['certSANs'],
  additionalMachineCertSans: ['certSANs'],
  additionalApiServerCertSans: ['certSANs'],
  volumes: ['volumes'],
  userVolumes: ['volumes'],
  talosImageURL: ['image'],
  machineSpec: ['image'],
  schematic: ['image'],
};

const GROUPS = { controlPlane: 'controlplane', worker: 'worker' } as const;

/** The comments on the cluster and on whole groups. */
export function clusterRemarks({ comments, nodes }: Project): readonly Remark[] {
  return comments.flatMap((comment) => {
    const [head = '', ...rest] = comment.path;
    if (head === 'controlPlane' || head === 'worker') {
      const hasNodeOfRole = nodes.some(({ isControlPlane }) => isControlPlane === (head === 'controlPlane'));
      const isWhole = rest.length === 0 || (rest[0] === 'patches' && rest.length === 1);
      const path = hasNodeOfRole ? ['classes', GROUPS[head]] : [];
      return isWhole || !hasNodeOfRole ? [{ ...linesOf(comment), path }] : [];
    }

    if (isOnPatchOrManifest(comment) || (head === 'nodes' && rest.length > 0) || head in NODE_KEY_PATHS) return [];

    return [{ ...linesOf(comment), path: [...(CLUSTER_KEY_PATHS[head] ?? []), ...rest] }];
  });
}

/** The comments on a node and on the settings it inherits. `values` are the node's values in the cluster file. */
export function nodeRemarks({ comments }: Project, node: ProjectNode, values: PlainMap): readonly Remark[] {
  const group = node.isControlPlane ? 'controlPlane' : 'worker';
  const own = `nodes[${node.index}]`;
  const ownKeys = new Set(comments.flatMap(({ place, path }) => (place.startsWith(`${own}.`) ? (path[2] ?? []) : [])));

  return comments.flatMap((comment) => {
    const { path, place } = comment;
    const isOwn = place === own || place.startsWith(`${own}.`);
    const isOfGroup = path[0] === group && path.length > 1 && path[1] !== 'patches' && !ownKeys.has(path[1] ?? '');
    const isOfCluster = (path[0] ?? '') in NODE_KEY_PATHS;
    if (isOnPatchOrManifest(comment) || !(isOwn || isOfGroup || isOfCluster)) return [];

    const rest = path.slice(isOwn ? 2 : isOfGroup ? 1 : 0);
    return [{ ...linesOf(comment), path: pathInNode(rest, values) }];
  });
}

/** True for a comment on a patch or extra manifest. Such a comment is imported together with that item. */
function isOnPatchOrManifest({ place }: FileComment): boolean {
  return /(^|\.)(patches|extraManifests)\[\d+\]$/.test(place);
}

function pathInNode([head = '', ...rest]: KeyPath, values: PlainMap): KeyPath {
  if (head === 'networkInterfaces') return linkCommentPath(rest, values);
  if (head !== 'schematic')
    return [...(NODE_KEY_PATHS[head] ?? []), ...(NODE_KEY_PATHS[head] === undefined ? [] : rest)];

  const [, part, list, item] = rest;
  if (part === 'extraKernelArgs') return ['image', 'kernelArgs', ...(list === undefined ? [] : [list])];
  if (part !== 'systemExtensions') return ['image', ...rest.slice(1)];

  return ['image', 'extensions', ...(item === undefined ? [] : [item.replace(/^siderolabs\//, '')])];
}

/** If the link has no `links` entry, the comment goes on `link`, `mac` or `address`. */
function linkCommentPath([name, ...rest]: KeyPath, values: PlainMap): KeyPath {
  const key = ['links', 'link', 'mac', 'address'].find((word) => values[word] !== undefined) ?? 'address';
  return key === 'links' && name !== undefined ? [key, name, ...rest] : [key];
}
