/**
 * Ensures that one mistake gives one finding. An obvious typo in a key or value is read as corrected, so the rest of the file can be checked.
 * An invalid value that was dropped is not also reported as missing.
 */
import type { SourcePosition } from '../base/errors.ts';
import type { Finding } from './finding.ts';
import type { PlacedFinding } from './schema/issues.ts';
import type { Entry, MapTree, Path, Tree } from './tree.ts';
import { plainKey, treeAt } from './tree.ts';

/** Returns the tree with typos corrected and all other invalid values removed. */
export function withMistakesCorrected(tree: MapTree, mistakes: readonly PlacedFinding[]): MapTree {
  let result = tree;
  for (const mistake of mistakes) {
    const change = correction(result, mistake);
    const changed = changeAt(result, mistake.path, change);
    result = changed?.kind === 'map' ? changed : { ...result, entries: new Map() };
  }

  return result;
}

/** Drops findings that report a value as missing when it was only removed for being invalid. */
export function dropFollowOnFindings(findings: readonly Finding[], lost: UnreadableInput): readonly Finding[] {
  const droppedPaths = [
    ...lost.mistakes
      .filter(({ suggestedValue }) => suggestedValue === undefined)
      .map(({ path, suggestedPath }) => suggestedPath ?? path),
    ...[...lost.classless].map((node) => ['nodes', node]),
  ];
  const roleless = findings.flatMap(({ rule, node }) =>
    rule === 'missing-role' && node ? [['nodes', node, 'role']] : [],
  );
  const wrong = findings.flatMap(({ rule, where }) =>
    (rule === 'invalid-value' || rule === 'endpoint-form') && where ? [placeText(where)] : [],
  );
  const lacksPatches = findings.some(({ rule }) => UNREADABLE_PATCH_RULES.includes(rule));

  return findings.filter((finding) => {
    if (lacksPatches && PATCH_DEPENDENT_RULES.includes(finding.rule)) return false;

    const keys = MISSING_KEYS_BY_RULE[finding.rule];
    if (keys === undefined) return true;
    if (finding.where !== undefined && wrong.includes(placeText(finding.where))) return false;

    const paths = finding.rule === 'missing-role' ? droppedPaths : [...droppedPaths, ...roleless];
    return !paths.some(
      (path) =>
        mayContainKeys(path, keys) && (path[0] !== 'nodes' || finding.node === undefined || path[1] === finding.node),
    );
  });
}

function placeText({ file, line, column }: SourcePosition): string {
  return `${file}:${line}:${column}`;
}

/** The parts of the file that could not be read. */
export interface UnreadableInput {
  readonly mistakes: readonly PlacedFinding[];
  /** Nodes whose class could not be read, so that its values are unknown. */
  readonly classless: ReadonlySet<string>;
}

/** Maps each rule to the keys that it reports as missing. Unlisted rules check only values that are present. */
const MISSING_KEYS_BY_RULE: Readonly<Record<string, readonly string[]>> = {
  'missing-role': ['role'],
  'no-control-plane': ['role'],
  'vip-without-control-planes': ['role'],
  'even-control-planes': ['role'],
  'no-node-for-workloads': ['role', 'scheduling'],
  'no-node-for-load-balancers': ['role', 'labels'],
  'endpoint-host-unknown': ['role', 'address', 'network', 'vip'],
  'no-identity': ['mac', 'uuid', 'serial', 'proxmox', 'vmid'],
  'nowhere-to-install': ['install', 'disk', 'platform'],
  'install-disk-any': ['disk'],
  'vm-not-made': ['proxmox'],
  'vm-incomplete': ['proxmox'],
  'volume-without-disk': ['disk'],
  'address-without-prefix': ['network', 'subnet'],
};

/** Rules that report an unreadable patch. */
const UNREADABLE_PATCH_RULES = ['patch-without-at', 'patch-unreadable', 'file-not-found'];

/** Rules that report a missing setting which an unreadable patch might contain. */
const PATCH_DEPENDENT_RULES = [
  'endpoint-host-unknown',
  'extension-not-configured',
  'module-not-listed',
  'no-default-route',
  'nowhere-to-install',
];

/** True if the removed path is one of `keys`, lies under one, or is a whole node or class. */
function mayContainKeys(path: Path, keys: readonly string[]): boolean {
  const isMachine = (path[0] === 'nodes' || path[0] === 'classes') && path.length <= 2;
  return isMachine || path.some((key) => keys.includes(plainKey(String(key))));
}

type Change = (entries: Map<string, Entry>, name: string, entry: Entry) => void;

function correction(tree: MapTree, { suggestedPath, suggestedValue }: PlacedFinding): Change {
  return (entries, name, entry) => {
    const correctedKey =
      suggestedPath === undefined || treeAt(tree, suggestedPath) !== undefined
        ? undefined
        : String(suggestedPath.at(-1));
    if (suggestedValue !== undefined) {
      entries.set(name, { ...entry, value: { kind: 'scalar', value: suggestedValue, origin: entry.value.origin } });
      return;
    }

    entries.delete(name);
    if (correctedKey !== undefined) entries.set(name.endsWith('+') ? `${correctedKey}+` : correctedKey, entry);
  };
}

function changeAt(tree: Tree, path: Path, change: Change): Tree | undefined {
  const [key, ...rest] = path;
  if (key === undefined) return undefined;
  if (tree.kind === 'list') {
    const items = tree.items.flatMap((item, index) =>
      index === Number(key) ? (changeAt(item, rest, change) ?? []) : item,
    );
    return { ...tree, items };
  }

  if (tree.kind !== 'map') return undefined;

  const entries = new Map(tree.entries);
  const name = entries.has(String(key)) ? String(key) : `${key}+`;
  const entry = entries.get(name);
  if (entry === undefined) return tree;

  const value = rest.length === 0 ? undefined : changeAt(entry.value, rest, change);
  if (value !== undefined) entries.set(name, { ...entry, value });
  else change(entries, name, entry);
  return { ...tree, entries };
}
