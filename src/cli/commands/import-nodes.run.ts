import { importNodes } from '../../spec/import/nodes.ts';
import type { IchorContext } from '../context.ts';
import { readInput } from '../input.ts';
import { reportDraft } from './import-output.ts';
import type { ImportFlags } from './import.ts';
import { FROM_NODES } from '../../spec/other-file.ts';
import { readAs } from '../../app/project/other-files.ts';

export async function runImportNodes(this: IchorContext, flags: ImportFlags, file: string): Promise<void> {
  const { text, draft } = await readAs(this.cwd, file, { what: 'a list of machines', kinds: [] }, async () => {
    const input = await readInput(this, file);
    return { text: input, draft: importNodes(input, file) };
  });
  const notCompared = `a list of machines contains no configs. ${FROM_NODES}`;
  await reportDraft(this, flags, { ...draft, notCompared }, [{ file, text }]);
}
