/** Checks the `machine.files` of patches. A file that Talos cannot write makes every boot fail. */
import type { SourcePosition } from '../../base/errors.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../finding.ts';
import type { NodeSpec } from '../model.ts';
import { listAt, valueAt } from '../patch-facts.ts';
import type { ConfigRule, ConfiguredCluster, Problem } from './rule.ts';

export const machineFileRules: readonly ConfigRule[] = [
  { name: 'no path is repeated in machine.files', check: (cluster) => onEachNode(cluster, checkDuplicatePaths) },
  { name: 'Talos can write every file', check: (cluster) => onEachNode(cluster, checkWritable) },
];

interface MachineFile {
  readonly path: string;
  readonly op: unknown;
  readonly where: SourcePosition | undefined;
}

function onEachNode(
  cluster: ConfiguredCluster,
  check: (node: NodeSpec, files: readonly MachineFile[]) => readonly Finding[],
): readonly Finding[] {
  return cluster.nodes.flatMap((node) => check(node, filesOf(cluster, node)));
}

/** The files of the patches, without those that a later patch deletes. */
function filesOf(cluster: ConfiguredCluster, node: NodeSpec): readonly MachineFile[] {
  const written = cluster.patchesOf(node).documents.flatMap((document) =>
    listAt(document.value, 'machine', 'files').flatMap((file, index) => {
      const path = valueAt(file, 'path');
      if (typeof path !== 'string' || valueAt(file, '$patch') !== undefined) return [];
      return [{ path, op: valueAt(file, 'op'), where: document.place(['machine', 'files', index]) }];
    }),
  );
  const rendered = cluster.configOf(node)?.host.files ?? written.map(({ path }) => path);

  return written.filter(
    ({ path }, index) =>
      written.slice(index).filter((later) => later.path === path).length <=
      rendered.filter((kept) => kept === path).length,
  );
}

function checkDuplicatePaths(node: NodeSpec, files: readonly MachineFile[]): readonly Finding[] {
  const first = new Map<string, SourcePosition | undefined>();
  return files.flatMap(({ path, op, where }) => {
    if (!first.has(path)) {
      first.set(path, where);
      return [];
    }

    if (op === 'append' && path !== CONTAINERD_PART) return [];

    const other = first.get(path);
    const place = other === undefined ? 'another patch' : `${other.file}:${other.line}`;
    const { severity, effect } = duplicateEffect(node, path);
    const message = `${path} is written twice on \`${node.name}\` (also at ${place}): ${effect}`;
    const hint = 'Combine the two entries into one. File lists are concatenated, not merged by path.';

    return [nodeFinding(node, { severity, rule: 'duplicate-file', message, hint }, where)];
  });
}

/** Before Talos 1.14, a second containerd fragment fails with `EtcFileSpecs … already exists`. */
function duplicateEffect({ talos }: NodeSpec, path: string): Pick<Finding, 'severity'> & { readonly effect: string } {
  if (path !== CONTAINERD_PART) return { severity: 'warning', effect: 'the last entry overwrites the others' };
  if (isAtLeastMinor(talos, '1.14')) return { severity: 'warning', effect: 'Talos uses only the first entry' };
  return { severity: 'error', effect: 'Talos refuses the second entry, and the node does not come up' };
}

const OPERATIONS = ['create', 'overwrite', 'append'];
const CONTAINERD_PART = '/etc/cri/conf.d/20-customization.part';
const WHOLE_CONTAINERD = ['/etc/cri/containerd.toml', '/etc/cri/conf.d/cri.toml'];

/** Mirrors the checks of `WriteUserFiles` in Talos' boot sequence. */
function checkWritable(node: NodeSpec, files: readonly MachineFile[]): readonly Finding[] {
  return files.flatMap(({ path, op, where }) => {
    const problem = operationProblem(node, path, op) ?? pathProblem(node, path, op) ?? containerdProblem(node, path);
    return problem === undefined ? [] : [nodeFinding(node, problem, where)];
  });
}

function operationProblem(node: NodeSpec, path: string, op: unknown): Problem | undefined {
  if (typeof op === 'string' && OPERATIONS.includes(op)) return undefined;

  const what = op === undefined ? 'has no `op`' : `has the \`op\` ${JSON.stringify(op)}`;
  return {
    ...byRule('file-operation'),
    message: `the file ${path} of \`${node.name}\` ${what}: Talos supports ${OPERATIONS.join(', ')}, and anything else makes every boot fail`,
    hint: 'Write `op: create`.',
  };
}

function pathProblem(node: NodeSpec, path: string, op: unknown): Problem | undefined {
  const isCreatable = /^\/*(var|etc\/kubernetes\/manifests)\//.test(path) || path === CONTAINERD_PART;
  if (op !== 'create' || isCreatable) return undefined;

  return {
    ...byRule('file-outside-var'),
    message: `the file ${path} of \`${node.name}\` cannot be created, because Talos creates new files only under /var. Every boot would fail`,
    hint: 'Put the file under /var, or use `op: overwrite` to replace an existing Talos file.',
  };
}

function containerdProblem(node: NodeSpec, path: string): Problem | undefined {
  if (!WHOLE_CONTAINERD.includes(path)) return undefined;
  return {
    ...byRule('cri-config-replaced'),
    message: `a patch of \`${node.name}\` replaces containerd's whole configuration, ${path}. Talos upgrades will not update that file, and containerd may then not start`,
    hint: `Write only the differences, into ${CONTAINERD_PART}.`,
  };
}

function nodeFinding(node: NodeSpec, problem: Problem, where: SourcePosition | undefined): Finding {
  return { ...problem, node: node.name, where };
}
