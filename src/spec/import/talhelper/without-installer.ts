/** Removes the installer from a patch. The cluster file derives it from `image:`, so that it follows the Talos version. */
import { isMap } from 'yaml';
import { readYamlDocuments, scalarsAsWritten } from '../../../base/yaml-text.ts';
import type { DraftPatch } from '../draft.ts';
import { isTemplate } from './made.ts';

/** Returns undefined if the patch set nothing else. JSON patches are left unchanged, and planning uses their installer. */
export function withoutInstaller(patch: DraftPatch): DraftPatch | undefined {
  if (!/install/.test(patch.text) || !/image/.test(patch.text) || isTemplate(patch.text)) return patch;

  const documents = readYamlDocuments(patch.text, { prettyErrors: false, customTags: scalarsAsWritten });
  if (documents.some(({ errors }) => errors.length > 0)) return patch;

  let isChanged = false;
  const kept = documents.filter((document) => {
    if (document.get('kind') !== undefined || !document.hasIn(['machine', 'install', 'image'])) return true;

    isChanged = true;
    document.deleteIn(['machine', 'install', 'image']);

    for (const path of [['machine', 'install'], ['machine']]) {
      const map = document.getIn(path);
      if (isMap(map) && map.items.length === 0) document.deleteIn(path);
    }

    return isMap(document.contents) && document.contents.items.length > 0;
  });
  if (!isChanged) return patch;
  if (kept.length === 0) return undefined;

  const text = kept.map((document) => document.toString({ lineWidth: 0 })).join('---\n');
  const { comment, remarks } = patch;
  return { text, comment, remarks };
}
