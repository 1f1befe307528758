import { importNodes } from '../../spec/import/nodes.ts';
import type { IchorContext } from '../context.ts';
import { readInput } from '../input.ts';
import { reportDraft } from './import-output.ts';
import type { ImportFlags } from './import.ts';
import { FROM_NODES } from '../../spec/other-file.ts';
import { expectFile } from '../../app/project/other-files.ts';

export async function runImportNodes(this: IchorContext, flags: ImportFlags, file: string): Promise<void> {
  expectFile(this.cwd, file, { what: 'a list of machines', kinds: [] });
  const text = await readInput(this, file);
  const notCompared = `a list of machines contains no configs. ${FROM_NODES}`;
  await reportDraft(this, flags, { ...importNodes(text, file), notCompared }, [{ file, text }]);
}
