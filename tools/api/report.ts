// `npm run gen:api`: records the package's public types in api/.
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CompilerState, Extractor, ExtractorConfig, ExtractorLogLevel } from '@microsoft/api-extractor';
import { root, run } from '../install.js';

const WORK = join(root, 'tmp/api');
const ENTRIES = { ichor: join(WORK, 'lib/index.d.ts'), 'ichor-sim': join(WORK, 'lib/sim/index.d.ts') };
const SILENT = { default: { logLevel: ExtractorLogLevel.None } };

rmSync(WORK, { recursive: true, force: true });
run(process.execPath, ['node_modules/typescript/bin/tsc', '-p', 'tools/api']);

const configs = Object.entries(ENTRIES).map(([name, entry]) => configFor(name, entry));
const compilerState = CompilerState.create(configFor('ichor', ENTRIES.ichor), {
  additionalEntryPoints: Object.values(ENTRIES),
});
for (const config of configs)
  if (!Extractor.invoke(config, { localBuild: true, compilerState }).succeeded) process.exit(1);
for (const file of Object.keys(ENTRIES).map((name) => `${name}.api.md`))
  writeFileSync(join(root, 'api', file), withoutProse(readFileSync(join(WORK, file), 'utf8')));

/** A new comment or a reworded rule changes no type, so it must not make the report stale. */
function withoutProse(report: string): string {
  return report
    .replaceAll(' (undocumented)', '')
    .replaceAll(/^ *\/\/( @public)?\n/gm, '')
    .replaceAll(/"(?:[^"\\\n]|\\.)*"/g, (literal) => (/ .*\."$/.test(literal) ? 'string' : literal));
}

function configFor(name: string, entry: string): ExtractorConfig {
  const compilerOptions = { module: 'nodenext', lib: ['esnext'], types: ['node'], strict: true, skipLibCheck: true };
  return ExtractorConfig.prepare({
    configObjectFullPath: undefined,
    packageJsonFullPath: join(root, 'package.json'),
    configObject: {
      projectFolder: root,
      mainEntryPointFilePath: entry,
      compiler: { overrideTsconfig: { compilerOptions, files: [entry] }, skipLibCheck: true },
      newlineKind: 'lf',
      apiReport: {
        enabled: true,
        reportFileName: name,
        reportFolder: WORK,
        reportTempFolder: WORK,
        // Some public types have no export of their own: callers reach them through other types.
        includeForgottenExports: true,
      },
      messages: { extractorMessageReporting: SILENT, tsdocMessageReporting: SILENT },
    },
  });
}
