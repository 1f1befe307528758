// `node tools/check-types.js TSCONFIG…`: reports what `tsc -p` does, and unknown keys in spreads. Both checks share one loaded program.
import { readFileSync } from 'node:fs';
import { relative, resolve } from 'node:path';
import { API } from 'typescript/sync';
import { findUnknownSpreadKeys, mayHaveSpreadKeys } from './spread-keys.js';

const api = new API({ cwd: process.cwd() });
try {
  const configs = process.argv.slice(2).map((path) => resolve(path));
  if (configs.length === 0) throw new Error('Name at least one tsconfig.json.');

  const snapshot = api.createSnapshot({ openProjects: configs });
  for (const config of configs) {
    const project = snapshot.getProject(config);
    if (project === undefined) throw new Error(`TypeScript cannot open ${config}.`);
    for (const error of new Set([...typeErrors(project), ...spreadErrors(project)])) {
      process.stdout.write(`${error}\n`);
      process.exitCode = 1;
    }
  }
} finally {
  api.close();
}

function typeErrors({ program }) {
  return [
    ...program.getConfigFileParsingDiagnostics(),
    ...program.getProgramDiagnostics(),
    ...program.getSyntacticDiagnostics(),
    ...program.getSemanticDiagnostics(),
    ...program.getGlobalDiagnostics(),
  ].map((error) => `${placeOf(error.fileName, error.pos)}error TS${error.code}: ${linesOf(error).join('\n')}`);
}

function spreadErrors({ parsedCommandLine, program, checker }) {
  return parsedCommandLine.fileNames
    .filter((path) => mayHaveSpreadKeys(readFileSync(path, 'utf8')))
    .flatMap((path) =>
      findUnknownSpreadKeys(program.getSourceFile(path), checker).map(
        ({ key, typeName }) =>
          `${placeOf(path, key.getStart())}error: The spread key '${key.text}' does not exist in type '${typeName}'.`,
      ),
    );
}

function linesOf({ text, messageChain = [] }) {
  return [text, ...messageChain.flatMap(linesOf).map((line) => `  ${line}`)];
}

/** In the format of tsc, which editors and CI systems recognise. */
function placeOf(path, position) {
  if (!path) return '';
  const lines = readFileSync(path, 'utf8').slice(0, position).split('\n');
  return `${relative('.', path)}(${lines.length},${lines.at(-1).length + 1}): `;
}
