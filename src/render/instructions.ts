/**
 * Generates a page about the cluster for people and coding agents who edit the repository. The page lists the rules of Talos, the
 * commands and the nodes of the cluster file.
 */
import type { Cluster, NodeSpec } from '../spec/model.ts';
import { shellWord } from '../base/shell-word.ts';

/** The output formats. Copilot's `.instructions.md` and Cursor rules have front matter listing the paths they apply to; AGENTS.md has none. */
export const INSTRUCTION_FORMATS = ['agents', 'copilot', 'cursor'] as const;
export type InstructionFormat = (typeof INSTRUCTION_FORMATS)[number];

export interface InstructionsRequest {
  readonly cluster: Cluster;
  /** The files that the instructions apply to, as globs relative to the repository root. */
  readonly paths: readonly string[];
  /** The folder to run commands in, relative to the repository root. Defaults to the root. */
  readonly folder?: string;
  extensionsOf(node: NodeSpec): readonly string[];
}

const BEGIN = '<!-- written by `ichor export instructions`, which replaces all down to its end -->';
const END = '<!-- end of `ichor export instructions` -->';

export function renderInstructions(request: InstructionsRequest): string {
  const { cluster, paths, folder } = request;
  const file = cluster.file.split('/').at(-1) ?? cluster.file;
  const named = file === 'cluster.yaml' ? '' : ` --file ${shellWord(file)}`;

  return `${BEGIN}
# Talos cluster ${cluster.name}

These instructions apply to ${paths.map((path) => `\`${path}\``).join(', ')}. The machines run Talos Linux ${cluster.talos} and Kubernetes ${cluster.kubernetes}.

Talos is immutable and has no shell, no SSH and no package manager. Each machine is defined by its config. The config is rendered from \`${file}\`, and
reaches the machine only through the Talos API. System extensions (drivers, tools) are part of the image and loaded at boot.

## Commands

${folder === undefined ? '' : `In the directory \`${folder}\`:\n\n`}| to | run |
|---|---|
| find every mistake, after each edit | \`ichor check ${shellWord(file)}\` |
| try it on simulated machines | \`ichor rehearse ${shellWord(file)}\` |
| see what would change, what it disrupts, and which steps are manual | \`ichor plan${named}\` |
| apply the changes: bring up, add nodes, upgrade | \`ichor apply${named}\` |
| check the cluster's health | \`ichor status${named}\` |
| read a node's logs | \`ichor logs NODE${named}\`, and \`services\`, \`events\`, \`dmesg\` likewise |

## Rules

- Never SSH to a node: it has no SSH server. Use \`ichor logs\` and \`ichor services\` instead.
- Never change a node's configuration with \`kubectl edit\`: it does not last. Edit \`${file}\`.
- Never edit a rendered machine config: render it again (\`ichor render${named}\`).
- Changing the Talos version, an extension or a kernel argument requires an upgrade, which reboots the node: \`ichor plan${named}\` shows it, \`ichor apply${named}\` does it.
- Run \`ichor apply\`, or any command that takes a node down (\`reboot\`, \`shutdown\`, \`reset\`, \`remove\` …), only when somebody asked for it.
- Secrets are encrypted before they are committed: \`ichor secrets check --staged\` says whether they are. Never generate new ones for a running cluster.

## Nodes

| nodes | role | extensions |
|---|---|---|
${nodeRows(request).join('\n')}
${END}
`;
}

/** Nodes with the same values share one row. */
function nodeRows({ cluster, extensionsOf }: InstructionsRequest): readonly string[] {
  const rows = new Map<string, string[]>();
  for (const node of cluster.nodes) {
    const role = node.role === 'controlplane' ? 'control plane' : node.role;
    const kind = `${role} | ${extensionsText(node, extensionsOf(node))}`;
    rows.set(kind, [...(rows.get(kind) ?? []), node.name]);
  }

  return [...rows].map(([kind, names]) => `| ${names.join(', ')} | ${kind} |`);
}

/** Adds the front matter that a standalone file needs. */
export function withFrontMatter(
  text: string,
  reader: InstructionFormat,
  { cluster, paths }: InstructionsRequest,
): string {
  const globs = paths.join(',');
  switch (reader) {
    case 'agents':
      return text;
    case 'copilot':
      return `---\napplyTo: ${JSON.stringify(globs)}\n---\n\n${text}`;
    case 'cursor':
      return `---\ndescription: ${JSON.stringify(`Talos cluster ${cluster.name}`)}\nglobs: ${globs}\nalwaysApply: false\n---\n\n${text}`;
  }
}

/** Replaces the generated section and keeps the text around it. Returns undefined if the file has no such section. */
export function replaceInstructions(file: string, text: string): string | undefined {
  const begin = file.indexOf(BEGIN);
  const end = file.indexOf(END, begin);
  return begin < 0 || end < 0 ? undefined : file.slice(0, begin) + text.trimEnd() + file.slice(end + END.length);
}

function extensionsText({ image: { schematic, installer } }: NodeSpec, listed: readonly string[]): string {
  if (listed.length > 0) return listed.join(', ');
  if (schematic !== undefined) return `unknown: defined by schematic ${schematic.slice(0, 12)}`;
  return installer === undefined ? 'none' : 'unknown: defined by a custom installer';
}
