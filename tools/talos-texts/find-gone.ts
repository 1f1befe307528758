/** Looks for everything that Ichor relies on in the programs of one Talos release. */
import { globSync, readFileSync } from 'node:fs';
import { compareVersions } from '../../src/catalog/version.ts';
import { splitPattern } from '../../src/health/rule.ts';
import { RULES } from '../../src/health/rules/all.ts';
import { resourceTypes } from '../../src/sim/machine/resources/definitions.ts';
import { parseTalosVersion } from '../../src/sim/versions.ts';
import { DOCTOR_TEXT_RANGES, SERVICES, TEXTS, type Program, type ReliedOnText } from './relied-on.ts';

export interface Expectation {
  readonly text: string;
  readonly program: Program;
  /** The file, rule or service that needs the text. */
  readonly neededBy: string;
}

/** What the programs of this release must contain. A pre-release counts as its release. */
export function expectationsFor(talos: string): readonly Expectation[] {
  const release = talos.replace(/-.*/, '');
  const applies = ({ since, until }: ReliedOnText): boolean =>
    (since === undefined || compareVersions(release, since) >= 0) &&
    (until === undefined || compareVersions(release, until) < 0);

  const ofSteps = Object.entries(TEXTS).flatMap(([file, texts]) =>
    texts.map((text) => ({ ...text, neededBy: `src/${file}` })),
  );
  const ofServices = Object.entries(SERVICES).map(([id, type]) => ({
    text: `system/services.(*${type}).ID`,
    neededBy: `the service ${id}`,
  }));
  const ofDoctor = RULES.flatMap(({ id, texts }) =>
    (texts?.talos ?? []).map((text) => ({ text, ...DOCTOR_TEXT_RANGES[text], neededBy: `the doctor's rule ${id}` })),
  );
  const all: readonly (ReliedOnText & { neededBy: string })[] = [
    ...ofSteps,
    ...ofServices,
    ...ofDoctor,
    ...resourcesReadOn(release),
  ];

  return all.filter(applies).map(({ text, program = 'machined', neededBy }) => ({ text, program, neededBy }));
}

/** The resource types that the source names, if the simulator says that this release has them. */
function resourcesReadOn(talos: string): readonly { text: string; neededBy: string }[] {
  const known = resourceTypes(parseTalosVersion(talos));
  const files = globSync('src/**/*.ts', { exclude: ['src/sim/**', 'src/gen/**', '**/*.test.ts'] });
  const named = files.flatMap((file) =>
    [...readFileSync(file, 'utf8').matchAll(/'([A-Z]\w+(?:\.\w+)?\.talos\.dev)'/g)].map(
      ([, type = '']) => [type, file] as const,
    ),
  );

  return [...new Map(named)].filter(([type]) => known.has(type)).map(([text, neededBy]) => ({ text, neededBy }));
}

/** Go keeps each string constant in one piece, so a text that is not in the file is no longer printed. */
export function isIn(program: Buffer, text: string): boolean {
  return splitPattern(text).every((piece) => program.includes(piece.replaceAll(/^[ :,]+|[ :,]+$/g, '')));
}
