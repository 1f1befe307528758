import { dirname, relative, resolve } from 'node:path';
import { importConfigs } from '../../app/import/from-configs.ts';
import { readTopf, topfFileOf } from '../../app/import/topf.ts';
import { createSystemSources } from '../../secrets/system-sources.ts';
import type { IchorContext } from '../context.ts';
import { namedFileOf } from '../output.ts';
import { endImport, clusterFileFolder, importTools, refuseSecrets, reportImport } from './import-output.ts';
import { VARIABLES_FILE } from '../../spec/import/precautions.ts';
import { canEncrypt, writeVariables } from './import-secret-files.ts';
import type { ImportTopfFlags } from './import.ts';
import { readAs } from '../../app/project/other-files.ts';
import { refuseExisting } from './import-target.ts';

export async function runImportTopf(this: IchorContext, flags: ImportTopfFlags, path: string = '.'): Promise<void> {
  const file = topfFileOf(this.cwd, path);
  const home = clusterFileFolder(this, flags, dirname(file));
  const target = { file: relative(this.cwd, resolve(home, VARIABLES_FILE)), age: flags.age };

  // Write no variables file if the cluster file is only printed.
  const variables =
    namedFileOf(flags.to) !== undefined && (await canEncrypt(this, target)) ? VARIABLES_FILE : undefined;
  const { identities } = createSystemSources({ folder: dirname(file), env: this.env, signal: this.signal });
  const input = await readAs(this.cwd, path, { what: 'a topf.yaml', kinds: ['topf'] }, () =>
    readTopf({ file, home, variables, identities, env: this.env, random: this.random }),
  );
  refuseExisting(this, flags, input.sources);
  const report = await importConfigs(input, importTools(this, flags, home));
  refuseSecrets(report.notes, flags);
  await writeVariables(
    this,
    target,
    report.variables.filter((one) => one.file === VARIABLES_FILE),
  );
  await reportImport(this, flags, report);
  endImport(report);
}
