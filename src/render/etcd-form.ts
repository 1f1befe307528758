/** Lets patches configure etcd with fields or documents, and converts the result to a single format, as Talos 1.15 requires. */
import { compareVersions } from '../catalog/version.ts';
import type { NodeSpec } from '../spec/model.ts';
import { configValues } from '../talos/config-values.ts';
import { mapDocuments, plainDocuments, typedDocuments } from '../talos/documents-text.ts';
import {
  etcdAsDocuments,
  etcdAsFields,
  isEtcdDocument,
  isEtcdKind,
  supportsEtcdDocuments,
} from '../talos/etcd-documents.ts';
import { contextFor, type ConfigDocument } from '../talos/values/document.ts';

type Documents = readonly ConfigDocument[];

/**
 * Converts the etcd settings so that the patch can apply: to documents if the patch deletes from an etcd document, otherwise to v1alpha1
 * fields.
 */
export function etcdFormForPatch(documents: Documents, patch: string, talos: string): Documents {
  if (!supportsEtcdDocuments(talos) || !/etcd/i.test(patch)) return documents;
  const deletes =
    configValues(patch)?.some((one) => isEtcdDocument(one) && JSON.stringify(one).includes('"$patch":')) === true;
  return convertDocuments(documents, deletes ? etcdAsDocuments : etcdAsFields, talos);
}

/**
 * Converts etcd settings to documents, as talosctl 1.15 writes them. Early pre-releases lack these documents, so a pre-release gets them only
 * if a patch uses one. A worker's settings stay as the patch has them, so that the error about them has its position.
 */
export function finalEtcdForm(documents: Documents, { talos, role }: NodeSpec): Documents {
  if (!supportsEtcdDocuments(talos) || role === 'worker') return documents;
  const isPatched = documents.some(({ documentKind }) => isEtcdKind(documentKind));
  return isPatched || compareVersions(talos, '1.15.0') >= 0
    ? convertDocuments(documents, etcdAsDocuments, talos)
    : documents;
}

function convertDocuments(documents: Documents, convert: typeof etcdAsFields, talos: string): Documents {
  const context = contextFor(talos);
  return typedDocuments(mapDocuments(plainDocuments(documents, context), convert), context);
}
