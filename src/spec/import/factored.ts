/**
 * Moves values that nodes share to the cluster, to their role's class, or to a new subclass. This keeps the imported file short, and lets one
 * edit change all those nodes.
 */
import type { Role } from '../model.ts';
import { isRecord } from '../patch-facts.ts';
import { sameJson, type DraftNode, type DraftPatch, type SpecDraft } from './draft.ts';
import { groupsIn, type MachineGroup } from './machine-groups.ts';
import { leadingPatches, patchKey, sharedPatches } from './patch-order.ts';
import type { PlainMap } from './plain-yaml.ts';
import { distinctRemarks, type Remark } from './remarks.ts';

export interface FactoredSpec extends Omit<SpecDraft, 'nodes'> {
  readonly classes: readonly DraftClass[];
  readonly nodes: readonly FactoredNode[];
}

export interface DraftClass {
  readonly name: string;
  readonly values: PlainMap;
  readonly patches: readonly DraftPatch[];
  readonly remarks: readonly Remark[];
}

export interface FactoredNode extends DraftClass {
  readonly className: string;
}

/** The keys that can be moved to a class. */
const CLASS_KEYS = [
  'platform',
  'hardware',
  'install',
  'image',
  'nameservers',
  'timeservers',
  'gateway',
  'link',
  'links',
  'volumes',
  'labels',
  'annotations',
  'taints',
  'certSANs',
  'boot',
];
const CLUSTER_KEYS = ['platform', 'hardware', 'install', 'image', 'certSANs'];
const NETWORK_KEYS = ['gateway', 'nameservers', 'timeservers'];
const NETWORK_ORDER =
  'subnet gateway nameservers timeservers searchDomains vip pods services domain cni kubeProxy discovery kubePrism kubeSpan'.split(
    ' ',
  );

/** A node during factoring, without the values already moved to the cluster or a class. */
interface WorkingNode extends FactoredNode {
  readonly role: Role;
  /** The number of leading patches that come from the node's role. */
  readonly rolePatchCount: number;
}

export function factorOutSharedValues(draft: SpecDraft): FactoredSpec {
  const all = draft.nodes.map(toWorkingNode);
  const roles = (['controlplane', 'worker'] as const).filter((role) => all.some((node) => node.role === role));
  const isForRole = ({ reach }: DraftPatch): boolean => reach !== 'these';

  // A patch shared by all control planes may not suit a future worker.
  const isForAll = roles.length > 1 ? isForRole : ({ reach }: DraftPatch): boolean => reach === 'any-role';
  const everywhere = extractSharedValues(all, [...CLUSTER_KEYS, ...NETWORK_KEYS], isForAll);
  const classes: DraftClass[] = [];
  const machines = new Map<string, WorkingNode>();

  for (const role of roles) {
    const nodesOfRole = everywhere.rest.filter((node) => node.role === role);
    const common = extractSharedValues(nodesOfRole, CLASS_KEYS, isForRole);
    classes.push({ ...common, name: role, values: { role, ...common.values } });
    for (const node of common.rest) machines.set(node.name, node);

    for (const group of groupsIn(common.rest, CLASS_KEYS, [...roles, ...draft.nodes.map(({ name }) => name)])) {
      const shared = extractSharedValues(membersOf(group, common.rest), CLASS_KEYS, () => true);
      classes.push({ ...shared, name: group.name, values: { extends: role, ...shared.values } });
      for (const node of shared.rest) machines.set(node.name, { ...node, className: group.name });
    }
  }

  return {
    ...draft,
    values: withSharedValues(draft.values, everywhere.values),
    patches: [...draft.patches, ...everywhere.patches],
    remarks: distinctRemarks([...(draft.remarks ?? []), ...everywhere.remarks.map(moveRemarkUnderNetwork)]),
    classes: classes.map(({ name, values, patches, remarks }) => ({ name, values, patches, remarks })),
    nodes: all.map((node) => machines.get(node.name) ?? node),
  };
}

function toWorkingNode({
  name,
  role,
  values,
  sharedPatches: rolePatches,
  patches,
  remarks = [],
}: DraftNode): WorkingNode {
  return {
    name,
    role,
    className: role,
    values,
    patches: [...rolePatches, ...patches],
    remarks,
    rolePatchCount: rolePatches.length,
  };
}

function membersOf({ members }: MachineGroup, machines: readonly WorkingNode[]): readonly WorkingNode[] {
  return machines.filter(({ name }) => members.includes(name));
}

interface SharedExtraction {
  readonly values: PlainMap;
  readonly patches: readonly DraftPatch[];
  readonly remarks: readonly Remark[];
  readonly rest: readonly WorkingNode[];
}

/** Splits the machines' values into shared and remaining ones. For a single machine, only its role's patches count as shared. */
function extractSharedValues(
  machines: readonly WorkingNode[],
  keys: readonly string[],
  mayLift: (patch: DraftPatch) => boolean,
): SharedExtraction {
  const [first] = machines;
  const values = commonValues(machines, keys);
  const isAlone = first !== undefined && machines.length === 1;
  const shared = isAlone
    ? leadingPatches(first.patches, (patch) => first.patches.indexOf(patch) < first.rolePatchCount && mayLift(patch))
    : sharedPatches(
        machines.map(({ patches }) => patches),
        mayLift,
      );
  const isLifted = ({ path: [head] }: Remark): boolean => head !== undefined && head in values;

  return {
    values,
    patches: shared.flatMap((key) => mergedPatch(machines, key)),
    remarks: distinctRemarks(machines.flatMap(({ remarks }) => remarks.filter(isLifted))),
    rest: machines.map((node) => ({
      ...node,
      values: Object.fromEntries(Object.entries(node.values).filter(([key]) => !(key in values))),
      patches: node.patches.filter((patch) => !shared.includes(patchKey(patch))),
      remarks: node.remarks.filter((remark) => !isLifted(remark)),
      rolePatchCount: node.patches.slice(0, node.rolePatchCount).filter((patch) => !shared.includes(patchKey(patch)))
        .length,
    })),
  };
}

/** Returns the patch with its comments from all of the machines. */
function mergedPatch(machines: readonly WorkingNode[], key: string): readonly DraftPatch[] {
  const same = machines.flatMap(({ patches }) => patches.filter((patch) => patchKey(patch) === key));
  const [first] = same;
  if (first === undefined) return [];
  const remarks = distinctRemarks(same.flatMap((patch) => patch.remarks ?? []));
  return [{ ...first, ...(remarks.length > 0 && { remarks }) }];
}

function withSharedValues(values: PlainMap, everywhere: PlainMap): PlainMap {
  const own = values['network'];
  const networkValues: PlainMap = { ...pick(everywhere, NETWORK_KEYS), ...(isRecord(own) ? own : {}) };
  const network = Object.fromEntries(
    NETWORK_ORDER.filter((key) => networkValues[key] !== undefined).map((key) => [key, networkValues[key]]),
  );
  const rest = Object.fromEntries(Object.entries(values).filter(([key]) => key !== 'network'));

  return { ...rest, ...(Object.keys(network).length > 0 && { network }), ...pick(everywhere, CLUSTER_KEYS) };
}

function moveRemarkUnderNetwork(remark: Remark): Remark {
  return NETWORK_KEYS.includes(remark.path[0] ?? '') ? { ...remark, path: ['network', ...remark.path] } : remark;
}

/** The values that all nodes share. Empty if there are fewer than two nodes. */
function commonValues(nodes: readonly WorkingNode[], keys: readonly string[]): PlainMap {
  const [first, ...others] = nodes;
  if (first === undefined || others.length === 0) return {};

  const isSame = (key: string): boolean => others.every(({ values }) => sameJson(values[key], first.values[key]));
  // Share `link` only together with `links`, or a new node of the class would refer to a link that it lacks.
  const isShared = (key: string): boolean => isSame(key) && (key !== 'link' || isSame('links'));

  return Object.fromEntries(
    keys.filter((key) => first.values[key] !== undefined && isShared(key)).map((key) => [key, first.values[key]]),
  );
}

function pick(map: PlainMap, keys: readonly string[]): PlainMap {
  return Object.fromEntries(Object.entries(map).filter(([key]) => keys.includes(key)));
}
