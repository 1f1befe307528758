/** Recognises what a person may still have of a cluster, and says how to get from there to a cluster file. */
import { IchorError } from '../base/errors.ts';
import { shellWord } from '../base/shell-word.ts';

export const FROM_NODES =
  'If the cluster is running, `ichor import cluster --talosconfig FILE` reads everything from its nodes.';

const target = (source: string): string =>
  `--to ${/^(\.\/)?cluster\.yaml$/.test(source) ? 'imported' : 'cluster'}.yaml`;
const withSecrets = (source: string): string => `${target(source)} --secrets-to secrets.sops.yaml`;
const NO_WAY =
  'so Ichor cannot take over the cluster from it alone. Look for an admin talosconfig (~/.talos/config), the secrets bundle or a control plane’s config: `ichor check FILE` shows how to use each.';

/** The most useful kinds come first. `file` is quoted for a shell. */
const KINDS = {
  cluster: [
    'an Ichor cluster file',
    (file) => `\`ichor check ${file}\` checks it. Its key \`secrets\` points to the bundle.`,
  ],
  talhelper: ["talhelper's project file", (file) => `\`ichor import talhelper ${file} ${target(file)}\` converts it.`],
  topf: ["topf's project file", (file) => `\`ichor import topf ${file} ${target(file)}\` converts it.`],
  talosconfig: [
    'a talosconfig',
    (file) =>
      `\`ichor import cluster --talosconfig ${file}\` reads the cluster file and the secrets from the running nodes.`,
  ],
  'terraform-json': [
    'a Terraform state',
    (file) => `\`ichor import terraform ${file} ${withSecrets(file)}\` converts it.`,
  ],
  'terraform-state': [
    'a state file in Terraform’s own format',
    (file) =>
      `Run \`terraform show -json ${file} > shown.json\` in its project, then \`ichor import terraform shown.json ${withSecrets(file)}\`.`,
  ],
  controlplane: [
    'a Talos machine config of a control plane',
    (file) =>
      `\`ichor import talosctl ${file} ${withSecrets(file)}\` converts it, or a directory with one config for each node. If you lack the other nodes’ configs, continue with the bundle that this writes. \`ichor check secrets.sops.yaml\` shows how.`,
  ],
  bundle: [
    'a Talos secrets bundle',
    (file) =>
      `It gives access to the running nodes. With a control plane’s ADDRESS, run \`ichor config generate old https://ADDRESS:6443 --with-secrets ${file} -t talosconfig -o old.talosconfig\`, then \`ichor import cluster --talosconfig old.talosconfig --endpoints ADDRESS --to imported/cluster.yaml\`.`,
  ],
  encrypted: [
    'a machine config or talosconfig that SOPS has encrypted',
    (file) =>
      `Run \`sops decrypt ${file} > decrypted.yaml\`. \`ichor check decrypted.yaml\` then shows the next step. Do not commit that file.`,
  ],
  backup: [
    'an Ichor backup',
    (file) =>
      `In a directory without a cluster file, \`ichor restore ${file} --dry-run\` unpacks its files and changes no node.`,
  ],
  omni: [
    'an Omni template or talosconfig',
    () =>
      'Omni has the cluster’s secrets, and none of its talosconfigs may read a machine config, so Ichor can neither examine nor take over such a cluster.',
  ],
  worker: ['a Talos machine config of a worker', () => `It has no key of a certificate authority, ${NO_WAY}`],
  snapshot: [
    'an etcd snapshot',
    () =>
      `It has the Kubernetes objects, but no machine config or Talos key, ${NO_WAY} With a cluster file, \`ichor restore\` takes the snapshot.`,
  ],
  kubeconfig: ['a kubeconfig', () => `It gives no access to the Talos API, ${NO_WAY}`],
} as const satisfies Record<string, readonly [what: string, wayIn: (file: string) => string]>;

export type FileKind = keyof typeof KINDS;

export interface OtherFile {
  readonly file: string;
  readonly kind: FileKind;
  readonly what: string;
  readonly hint: string;
  /** A lower rank is the better way in. */
  readonly rank: number;
}

/** What a command wants to read. */
export interface Expected {
  readonly what: string;
  readonly kinds: readonly FileKind[];
}

export const CLUSTER_FILE_KIND: Expected = { what: 'a cluster file', kinds: ['cluster'] };
export const TALOSCONFIG_KIND: Expected = { what: 'a plain talosconfig with a certificate', kinds: ['talosconfig'] };
export const CONTROL_PLANE_KIND: Expected = { what: 'a control plane’s plain config', kinds: ['controlplane'] };
export const BUNDLE_KIND: Expected = { what: 'a secrets bundle', kinds: ['bundle'] };

/** `content` is the text or its start; a binary file is given as Latin-1. Only keys count, so encrypted values need no key. */
export function otherFile(file: string, content: string): OtherFile | undefined {
  const kind = binaryKind(file, content) ?? textKind(content);
  if (kind === undefined) return undefined;
  const [what, wayIn] = KINDS[kind];
  return { file, kind, what, hint: wayIn(shellWord(file)), rank: Object.keys(KINDS).indexOf(kind) };
}

/** Throws if the file is of a known kind that is not expected. */
export function refuseOtherFile(found: OtherFile | undefined, { what, kinds }: Expected): void {
  if (found === undefined || kinds.includes(found.kind)) return;
  throw new IchorError('invalid-input', `${found.file} is ${found.what}, not ${what}`, { hint: found.hint });
}

const BBOLT_MAGIC = '\u00ED\u00DA\u000C\u00ED';
const ZSTD_MAGIC = '(\u00B5/\u00FD';

function binaryKind(file: string, content: string): FileKind | undefined {
  if (content.startsWith(BBOLT_MAGIC, 16)) return 'snapshot';
  if (content.startsWith('ustar', 257) && /^(files\/|etcd\.snapshot)/.test(content)) return 'backup';
  if (!content.startsWith('age-encryption.org/') && !content.startsWith(ZSTD_MAGIC)) return undefined;
  // Only the name tells what is inside.
  if (file.endsWith('.tar.age')) return 'backup';
  return /\.(snap|snapshot|db)\./.test(file) ? 'snapshot' : undefined;
}

function textKind(text: string): FileKind | undefined {
  // In block style, top-level keys start a line. In JSON and flow style, any key counts.
  const start = /^\s*\{/.test(text) ? '[{,]\\s*' : '^';
  const has = (...keys: readonly string[]): boolean =>
    keys.every((key) => new RegExp(`${start}"?${key}"?:`, 'm').test(text));
  if (has('terraform_version')) return has('format_version') ? 'terraform-json' : 'terraform-state';

  // A bundle may have a section `ichor`, too.
  if (has('trustdinfo', 'certs')) return 'bundle';
  if (has('ichor')) return 'cluster';
  if (has('clusterName', 'clusterEndpoint')) return 'topf';
  if (has('clusterName', 'nodes') && /\b(hostname|ipAddress)"?:/.test(text)) return 'talhelper';
  if (has('clusters', 'contexts')) return 'kubeconfig';
  if (has('talos') && /^kind: Cluster\s*$/m.test(text)) return 'omni';

  const isTalosconfig = has('context', 'contexts');
  const isResource = has('metadata', 'spec') && text.includes('MachineConfigs.config.talos.dev');
  if (!isTalosconfig && !isResource && !has('version', 'machine')) return undefined;
  if (has('sops') && text.includes('ENC[')) return 'encrypted';
  if (isTalosconfig) return text.includes('siderov1') && !/\bcrt"?:/.test(text) ? 'omni' : 'talosconfig';
  if (/type"?: *["']?(controlplane|init)\b/.test(text)) return 'controlplane';

  return /type"?: *["']?(worker|join)\b/.test(text) ? 'worker' : undefined;
}
