/** Up to 0.6, Longhorn's feature turned off nosuid and nodev on /var. A new node gets them, and a running node stays as it is. */
import { configValues, documentName } from '../../talos/config-values.ts';
import { valueAt } from '../../talos/effective/accessors.ts';
import { settingId } from './diff.ts';
import { newDocument, readDocuments, writeDocuments } from './documents.ts';
import type { WantedConfig } from './wanted-config.ts';

const DOCUMENT = 'VolumeConfig/EPHEMERAL';
const PATH = ['mount', 'secure'];

/** `form` is the wanted config in one of its formats. */
export function withKeptPlainVar(form: string, running: string, { keepsPlainVar, defaults }: WantedConfig): string {
  if (keepsPlainVar !== true || secureIn(running) !== false) return form;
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
