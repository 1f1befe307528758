/** Leaves out each key of talconfig.yaml that one of the project's patches overrules, since editing it would change nothing. */
import { hasKubernetesDocuments, parseContract } from '../../../talos/contract.ts';
import type { SecretsBundle } from '../../../talos/secrets-bundle.ts';
import { isRecord, mapAt } from '../../patch-facts.ts';
import { allowsScheduling } from '../cluster-keys.ts';
import { configuredDisk, effectiveConfigOf, importedRegistration, legacyDocumentOf } from '../config-keys.ts';
import { sameJson, type DraftNode, type SpecDraft } from '../draft.ts';
import type { MachineConfig } from '../machine-configs.ts';
import type { PlainMap } from '../plain-yaml.ts';
import { withoutUnsetKeys } from './devices.ts';
import { patchYaml } from './links.ts';
import { renderAsTalhelper } from './made.ts';
import { SELECTOR_WINS, selectorKeys } from './node.ts';
import type { Project, ProjectNode } from './project.ts';

/** A node's config as talhelper makes it, without its patches and with them. */
interface Stages {
  readonly before: MachineConfig;
  readonly after: MachineConfig;
}

type Reader = (config: MachineConfig) => unknown;

const NETWORK_KEYS: Readonly<Record<string, Reader>> = {
  cni: (config) => effectiveConfigOf(config).kubernetes.cni,
  pods: (config) => effectiveConfigOf(config).kubernetes.pods,
  services: (config) => effectiveConfigOf(config).kubernetes.services,
  domain: (config) => effectiveConfigOf(config).kubernetes.domain,
};

/** `sources` has the project's node for each node of the draft, in the same order. */
export function withoutOverruledKeys(
  draft: SpecDraft,
  {
    project,
    sources,
    bundle,
  }: { readonly project: Project; readonly sources: readonly ProjectNode[]; readonly bundle: SecretsBundle },
): SpecDraft {
  // An operation of a JSON patch fails if the value that it replaces is not there.
  const patches = [draft.patches, ...draft.nodes.flatMap((node) => [node.sharedPatches, node.patches])].flat();
  if (patches.some(({ text }) => /\bop"?: *"?(replace|remove)/.test(text))) return draft;

  const stages = sources.map((source) => stagesOf(project, source, bundle));
  const planes = stages.filter(({ after }) => after.role === 'controlplane');
  const isOverruled = (read: Reader | undefined, on: readonly Stages[]): boolean =>
    read !== undefined && on.length > 0 && on.every((one) => isChanged(read, one));

  const network = Object.entries(mapAt(draft.values, 'network')).filter(
    ([key]) => !isOverruled(NETWORK_KEYS[key], key === 'cni' ? planes : stages),
  );
  const values = withoutUnsetKeys({
    ...draft.values,
    network: network.length === 0 ? undefined : Object.fromEntries(network),
    ...(isOverruled(allowsScheduling, planes) && { scheduling: undefined }),
  });

  const nodes = draft.nodes.map((node, index) => {
    const own = stages[index];

    return own === undefined ? node : withoutOverruledEntries(withoutOverruledDisk(node, own, project.talos), own);
  });

  return { ...draft, values, nodes };
}

function stagesOf(project: Project, source: ProjectNode, bundle: SecretsBundle): Stages {
  const configOf = (owner: Project, node: ProjectNode): MachineConfig => ({
    file: project.file,
    role: source.isControlPlane ? 'controlplane' : 'worker',
    documents: renderAsTalhelper(owner, node, bundle),
  });

  return {
    before: configOf({ ...project, patches: [] }, { ...source, patches: [], groupPatches: [] }),
    after: configOf(project, source),
  };
}

function isChanged(read: Reader, { before, after }: Stages): boolean {
  return !sameJson(read(before), read(after));
}

/** The key gets the disk that counts. An older config can have both a path and a selector, which only a patch can keep. */
function withoutOverruledDisk(node: DraftNode, stages: Stages, talos: string): DraftNode {
  const { disk: key, ...install } = mapAt(node.values, 'install');
  const before = legacyInstallOf(stages.before);
  const { disk, diskSelector } = legacyInstallOf(stages.after);
  const final = configuredDisk(stages.after);
  const hasBoth = typeof disk === 'string' && disk !== '' && isRecord(diskSelector);
  const isSelectorDeleted = isRecord(before['diskSelector']) && !isRecord(diskSelector);
  if (key === undefined || final === undefined || isSelectorDeleted) return node;
  if (!hasBoth && !isChanged(configuredDisk, stages)) return node;

  const sharedPatches = node.sharedPatches.filter(({ comment }) => comment !== SELECTOR_WINS);
  if (!hasBoth || hasKubernetesDocuments(parseContract(talos))) {
    const agreed = { ...install, disk: isRecord(final) ? selectorKeys(final) : final };

    return { ...node, sharedPatches, values: { ...node.values, install: agreed } };
  }

  const values = withoutUnsetKeys({ ...node.values, install: Object.keys(install).length === 0 ? undefined : install });
  const patch = { text: patchYaml({ machine: { install: { disk, diskSelector } } }), comment: SELECTOR_WINS };

  return { ...node, sharedPatches, values, patches: [patch, ...node.patches] };
}

function legacyInstallOf(config: MachineConfig): PlainMap {
  return mapAt(legacyDocumentOf(config), 'machine', 'install');
}

/** An entry that a patch deletes stays, because Talos refuses to delete what is not there. */
function withoutOverruledEntries(node: DraftNode, { before, after }: Stages): DraftNode {
  const written = importedRegistration(before);
  const final = importedRegistration(after);

  const maps = ['labels', 'annotations', 'taints'].map((key) => {
    const old = mapAt(written, key);
    const now = mapAt(final, key);
    const kept = Object.entries(mapAt(node.values, key)).filter(
      ([name]) => now[name] === undefined || old[name] === undefined || now[name] === old[name],
    );

    return [key, kept.length === 0 ? undefined : Object.fromEntries(kept)];
  });

  return { ...node, values: withoutUnsetKeys({ ...node.values, ...Object.fromEntries(maps) }) };
}
