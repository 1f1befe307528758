/** Edits single settings of a machine config. */
import type { Document } from 'yaml';
import { withSettings } from './diff.ts';
import { readDocuments, writeDocuments } from './documents.ts';

/** A config's documents by name: `v1alpha1`, `Kind` or `Kind/name`. */
export type EditableDocuments = Map<string, Document>;

/** Changed documents are written as that Talos version writes them. The others keep their exact text. */
export function editConfig(config: string, talos: string, edit: (documents: EditableDocuments) => void): string {
  const documents = new Map(readDocuments(config).map(({ name, document }) => [name, document]));
  edit(documents);
  const edited = writeDocuments([...documents].map(([name, document]) => ({ name, document })));
  return withSettings(config, edited, { talos, takes: () => true });
}

export function withEndpoint(config: string, url: string, talos: string): string {
  return editConfig(config, talos, (documents) => {
    const cluster = documents.get('KubeClusterConfig');
    if (cluster === undefined) documents.get('v1alpha1')?.setIn(['cluster', 'controlPlane', 'endpoint'], url);
    else cluster.set('endpoint', url);
  });
}

const INSTALLER_PATHS = { v1alpha1: ['machine', 'install', 'image'], UnattendedInstallConfig: ['installer', 'image'] };

/** Replaces the installer image. A config that names none stays without one. */
export function withInstaller(config: string, image: string, talos: string): string {
  return editConfig(config, talos, (documents) => {
    for (const [name, path] of Object.entries(INSTALLER_PATHS)) {
      const document = documents.get(name);
      if (document?.hasIn(path) === true) document.setIn(path, image);
    }
  });
}
