/**
 * `npm run gen:docs`: writes the generated pages of `docs/reference/`, and the JSON Schemas that have the same sources. It must stay two
 * folders below the root: the bundle has one `import.meta.url`, from which `cli/version.ts` finds package.json.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import '../gen-schema.ts';
import { referencePages } from './pages.ts';

mkdirSync('docs/reference', { recursive: true });
for (const [name, text] of Object.entries(await referencePages())) writeFileSync(`docs/reference/${name}`, text);
