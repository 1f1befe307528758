/** Drops `node-labels: "!KEY"`, a mistaken attempt to remove a label. The kubelet cannot start with it, so no working node has it. */
import { applyPatches } from '../../talos/patch/patch.ts';
import { valueAt } from '../patch-facts.ts';
import { legacyDocumentOf, versionsOf } from './config-keys.ts';
import { FALLBACK_VERSIONS } from './from-configs.ts';
import type { MachineConfig } from './machine-configs.ts';
import type { ImportNote } from './note.ts';

/** Skips a config that keeps its original patch files; `check` reports the argument in those files. */
export function withoutNegatedLabel(config: MachineConfig): {
  readonly config: MachineConfig;
  readonly notes: readonly ImportNote[];
} {
  const value = String(valueAt(legacyDocumentOf(config), 'machine', 'kubelet', 'extraArgs', 'node-labels'));
  if (config.kept !== undefined || !/^![^,=]+$/.test(value)) return { config, notes: [] };

  const patch = 'machine: { kubelet: { extraArgs: { node-labels: { $patch: delete } } } }';
  const { documents } = applyPatches(config.documents, [patch], versionsOf(config).talos ?? FALLBACK_VERSIONS.talos);
  const reason = `the kubelet does not start with this argument. This patch removes the label: \`machine: {nodeLabels: {${value.slice(1)}: {$patch: delete}}}\``;

  return {
    config: { ...config, documents },
    notes: [{ kind: 'lost', place: config.file, what: `node-labels ${value}`, reason }],
  };
}
