import { terraformHandoverSteps, readTerraform, terraformConfigs } from '../../spec/import/terraform.ts';
import type { IchorContext } from '../context.ts';
import { readInput } from '../input.ts';
import { say } from '../output.ts';
import { VERSIONS_UNVERIFIED_NOTE, writeImport } from './import-configs.run.ts';
import { endImport } from './import-output.ts';
import type { ImportNote } from '../../spec/import/note.ts';
import type { ImportConfigsFlags } from './import.ts';
import { readAs } from '../../app/project/other-files.ts';

/** The size limit is high because a Terraform state repeats each rendered chart several times per node. */
const MAX_STATE_BYTES = 256 * 2 ** 20;

export async function runImportTerraform(this: IchorContext, flags: ImportConfigsFlags, file: string): Promise<void> {
  const state = await readAs(
    this.cwd,
    file,
    { what: 'what `terraform show -json` prints', kinds: ['terraform-json'] },
    async () => readTerraform(await readInput(this, file, MAX_STATE_BYTES), file === '-' ? 'standard input' : file),
  );
  const { configs, notes } = terraformConfigs(state);
  const owned = state.owned.map((place): ImportNote => ({
    kind: 'check',
    place,
    what: 'a Terraform resource',
    reason: 'remove it from the state before the next `terraform apply`',
  }));
  const report = await writeImport(this, flags, {
    configs,
    source: 'the Terraform state',
    schematicTexts: state.schematics,
    // Only JSON output lists Terraform's resources as notes. The text report prints them as commands at the end.
    notes: [...notes, ...(flags.output === 'json' ? owned : []), VERSIONS_UNVERIFIED_NOTE],
  });
  say(this, ['', ...terraformHandoverSteps(state)].join('\n'));
  endImport(report);
}
