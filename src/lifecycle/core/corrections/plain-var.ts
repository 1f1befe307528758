/** Up to 0.6, Longhorn's feature turned off nosuid and nodev on /var. A new node gets them, and a running node stays as it is. */
import { configValues, documentName } from '../../../talos/config-values.ts';
import { valueAt } from '../../../talos/effective/accessors.ts';
import { settingId } from '../../../observe/machine-config/diff.ts';
import { newDocument, readDocuments, writeDocuments } from '../../../observe/machine-config/documents.ts';
import type { WantedConfig } from '../../../observe/machine-config/wanted-config.ts';

const DOCUMENT = 'VolumeConfig/EPHEMERAL';
const PATH = ['mount', 'secure'];

/** A node that runs with `mount.secure: false` on EPHEMERAL keeps it, unless the file sets that value. */
export function withKeptPlainVar(form: string, running: string, { defaults }: WantedConfig): string {
  if (secureIn(running) !== false) return form;
  if (secureIn(form) !== undefined && defaults?.(form)(settingId(DOCUMENT, PATH)) !== true) return form;

  const documents = [...readDocuments(form)];
  if (!documents.some(({ name }) => name === DOCUMENT))
    documents.push(newDocument({ apiVersion: 'v1alpha1', kind: 'VolumeConfig', name: 'EPHEMERAL' }));
  documents.find(({ name }) => name === DOCUMENT)?.document.setIn(PATH, false);

  return writeDocuments(documents);
}

function secureIn(config: string): unknown {
  return valueAt(
    configValues(config)?.find((value) => documentName(value) === DOCUMENT),
    ...PATH,
  );
}
