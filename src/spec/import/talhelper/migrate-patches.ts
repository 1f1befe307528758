/**
 * Migrates a project's patches to the document format of Talos 1.14 and later. Talos rejects legacy fields that conflict with its generated
 * documents, and so does talhelper.
 */
import { isAtLeastMinor } from '../../../catalog/version.ts';
import { divideByRole } from '../../../talos/migrate/by-role.ts';
import { migrateConfig } from '../../../talos/migrate/migrate.ts';
import type { ImportNote } from '../note.ts';
import { isTemplate } from './made.ts';
import type { PatchSource } from './patch-reader.ts';
import type { Project, ProjectNode } from './project.ts';

/** The first Talos minor whose generated configs use documents throughout. */
const FIRST_DOCUMENT_MINOR = '1.14';
/** The oldest config format that can be migrated. */
const OLDEST_CONFIG_FORMAT = 'v1.11.0';

export function migratePatchForTalos(text: string, talos: string): string {
  return isAtLeastMinor(talos, FIRST_DOCUMENT_MINOR)
    ? migrateConfig(text, { from: OLDEST_CONFIG_FORMAT, to: talos }).text
    : text;
}

export function migrateProjectPatches(project: Project): Project {
  if (!isAtLeastMinor(project.talos, FIRST_DOCUMENT_MINOR)) return project;

  const migrator = new PatchMigrator(project);
  const shared = project.patches.map((patch) => migrator.splitByRole(patch));
  const forControlPlanes = shared.flatMap(({ controlPlanes }) => controlPlanes ?? []);
  const hasOwn = project.nodes.some(({ isControlPlane, patches }) => isControlPlane && patches.length > 0);
  const nodes = project.nodes.map((node): ProjectNode => {
    const patches = migrator.migrateForNode(node, node.patches);
    const groupPatches = migrator.migrateForNode(node, node.groupPatches);
    if (!node.isControlPlane) return { ...node, groupPatches, patches };

    // Cluster patches are applied after group and node patches.
    return hasOwn
      ? { ...node, groupPatches, patches: [...patches, ...forControlPlanes] }
      : { ...node, groupPatches: [...groupPatches, ...forControlPlanes], patches };
  });
  const patches = shared.flatMap(({ all }) => all ?? []);

  return { ...project, nodes, patches, notes: [...project.notes, ...migrator.notes()] };
}

interface PatchSplitByRole {
  readonly all?: PatchSource;
  readonly controlPlanes?: PatchSource;
}

class PatchMigrator {
  readonly #project: Project;
  readonly #changed = new Set<string>();
  readonly #dropped = new Map<string, ImportNote>();

  constructor(project: Project) {
    this.#project = project;
  }

  /**
   * Migrates a node's patches, and strips control plane settings from workers. Workers used to ignore those settings, but reject them since
   * 1.14.
   */
  migrateForNode(node: ProjectNode, patches: readonly PatchSource[]): readonly PatchSource[] {
    return patches.flatMap((patch) => {
      if (!node.isControlPlane) return this.splitByRole(patch).all ?? [];
      const migrated = this.#migrated(patch);
      return migrated.text.trim() === '' ? [] : [migrated];
    });
  }

  splitByRole(patch: PatchSource): PatchSplitByRole {
    const migrated = this.#migrated(patch);
    // A patch with only obsolete settings migrates to nothing.
    if (migrated.text.trim() === '') return {};

    const parts = divideByRole(migrated.text);
    if (parts.controlPlanes === '') return { all: migrated };

    const referring = migrated.referring === undefined ? undefined : divideByRole(migrated.referring);
    const part = (key: 'all' | 'controlPlanes'): PatchSource =>
      withText(migrated, parts[key], referring === undefined ? undefined : referring[key]);
    return { all: parts.all !== '' ? part('all') : undefined, controlPlanes: part('controlPlanes') };
  }

  notes(): readonly ImportNote[] {
    if (this.#changed.size === 0) return [];

    const reason = `Talos ${FIRST_DOCUMENT_MINOR} rejects legacy fields that conflict with its generated documents, so these patches were converted to documents`;
    const places = [...this.#changed];
    const more = places.length > 3 ? ` and ${places.length - 3} more` : '';

    return [
      { kind: 'changed', place: places.slice(0, 3).join(', ') + more, what: 'patches for an earlier Talos', reason },
      ...this.#dropped.values(),
    ];
  }

  #migrated(patch: PatchSource): PatchSource {
    if (isTemplate(patch.text)) return patch;

    const versions = { from: OLDEST_CONFIG_FORMAT, to: this.#project.talos };
    const { text, notices } = migrateConfig(patch.text, versions);
    if (text === patch.text) return patch;

    this.#changed.add(patch.place);
    for (const { path, message } of notices)
      this.#dropped.set(`${patch.place} ${path}`, {
        kind: 'check',
        place: patch.place,
        what: `\`${path}\``,
        reason: message,
      });

    return withText(
      patch,
      text,
      patch.referring === undefined ? undefined : migrateConfig(patch.referring, versions).text,
    );
  }
}

/** Drops the file reference, because the file no longer matches the text. */
function withText(
  { place, origin, remarks, isForeign }: PatchSource,
  text: string,
  referring: string | undefined,
): PatchSource {
  return {
    text,
    place,
    origin,
    isForeign: isForeign === true ? isForeign : undefined,
    referring,
    ...(remarks !== undefined && { remarks }),
  };
}
