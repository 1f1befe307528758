import { afterAll, describe, expect, test } from 'vitest';
import { createMemo } from '../../src/base/once.ts';
import { TALOS_MINORS, type TalosMinor } from '../../src/catalog/versions.ts';
import { documentTable } from '../../src/talos/documents/tables.ts';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { corpusOf, Draw, mutated } from './mutate.ts';
import type { Material } from './mutate.ts';
import { rewritten } from './mutate-text.ts';
import { openOracle } from './oracle.ts';
import type { Oracle, OracleMode, OracleName } from './oracle.ts';
import { SCALE } from './scale.ts';
import { MACHINERY, MODES, recordedCases, summaryOfIchor, summaryOfTalos } from './verdicts.ts';
import type { Summary } from './verdicts.ts';

const COUNTS: Readonly<Record<TalosMinor, number>> = {
  '1.11': 475,
  '1.12': 513,
  '1.13': 529,
  '1.14': 937,
  '1.15': 1017,
};
const MUTATIONS = 600 * SCALE;

const oracles = new Map<OracleName, Oracle | undefined>();

function oracleOf(name: OracleName): Oracle | undefined {
  if (!oracles.has(name)) oracles.set(name, openOracle(name));
  return oracles.get(name);
}

afterAll(async () => {
  for (const oracle of oracles.values()) await oracle?.close();
});

describe.each(TALOS_MINORS)('Talos %s', (minor) => {
  test('every recorded verdict is ours: what loads, what each mode refuses, where it warns', () => {
    const cases = recordedCases(minor);

    const differences = cases.flatMap((one) =>
      MODES.flatMap((mode) =>
        difference(summaryOfTalos(one.load, one.verdicts.get(mode)), {
          name: one.name,
          config: one.config,
          talos: MACHINERY[minor],
          mode,
        }),
      ),
    );

    expect(cases).toHaveLength(COUNTS[minor]);
    expect(differences).toEqual([]);
  });

  test('the oracle still says what was recorded', async ({ skip }) => {
    const oracle = oracleOf(`oracle-${minor}`);
    if (oracle === undefined) return skip('oracle not built');

    const stale: string[] = [];
    for (const one of recordedCases(minor)) {
      const answer = await oracle.ask({ op: 'validate', config: one.config, modes: MODES });
      const isSame = MODES.every((mode) =>
        equal(summaryOfTalos(answer.error, answer.verdicts?.[mode]), summaryOfTalos(one.load, one.verdicts.get(mode))),
      );
      if (!isSame) stale.push(one.name);
    }

    expect(stale).toEqual([]);
  });

  test(`${MUTATIONS} mutated configs get Talos' verdict`, async ({ skip }) => {
    const oracle = oracleOf(`oracle-${minor}`);
    if (oracle === undefined) return skip('oracle not built');

    const material = materialOf(minor);

    const { outcomes, differences } = await verdicts(oracle, MACHINERY[minor], (draw) =>
      mutated(draw.from(material.bases), material, draw),
    );

    expect(differences).toEqual([]);
    // The damage must not be so coarse that nothing gets through.
    expect(Math.min(outcomes.load, outcomes.refused, outcomes.taken)).toBeGreaterThan(MUTATIONS / 20);
  });

  test(`${MUTATIONS} configs in unusual YAML get Talos' verdict`, async ({ skip }) => {
    const oracle = oracleOf(`oracle-${minor}`);
    if (oracle === undefined) return skip('oracle not built');

    const { bases } = materialOf(minor);

    const { outcomes, differences } = await verdicts(oracle, MACHINERY[minor], (draw) =>
      rewritten(draw.from(bases), bases, draw),
    );

    expect(differences).toEqual([]);
    expect(Math.min(outcomes.load, outcomes.refused, outcomes.taken)).toBeGreaterThan(MUTATIONS / 40);
  });
});

const materials = createMemo<Material>(TALOS_MINORS.length);

function materialOf(minor: TalosMinor): Material {
  return materials(minor, () => {
    const recorded = recordedCases(minor).filter((one) => one.load === undefined);
    const bases = [...recorded.map((one) => one.config), ...examples(minor)];
    return { bases, corpus: corpusOf(bases) };
  });
}

/** Of as many drawn configs, each in one mode: how often Talos says what, and where Ichor says something else. */
async function verdicts(oracle: Oracle, talos: string, drawConfig: (draw: Draw) => string) {
  const draw = new Draw(SCALE + Number(talos.split('.')[1]));
  const outcomes = { load: 0, refused: 0, taken: 0 };
  const differences: string[] = [];

  for (let count = 0; count < MUTATIONS; count += 1) {
    const text = drawConfig(draw);
    const mode = draw.from(MODES);
    const answer = await oracle.ask({ op: 'validate', config: text, modes: [mode] });
    const verdict = summaryOfTalos(answer.error, answer.verdicts?.[mode]);
    outcomes[verdict.outcome] += 1;
    differences.push(...difference(verdict, { name: text, config: text, talos, mode }));
  }

  return { outcomes, differences };
}

test('HostnameConfig with auto: off alone is refused by the patch releases that refuse it', async ({ skip }) => {
  const config = 'apiVersion: v1alpha1\nkind: HostnameConfig\nauto: off\n';
  const outcomes = ['v1.12.7', 'v1.12.11', 'v1.13.0', 'v1.13.2', 'v1.13.3', 'v1.13.9', 'v1.14.1'].map(
    (talos) => summaryOfIchor(config, talos, 'metal').outcome,
  );

  expect(outcomes).toEqual(['refused', 'taken', 'refused', 'refused', 'taken', 'taken', 'taken']);

  const oracle = oracleOf('oracle-1.13.0');
  if (oracle === undefined) return skip('oracle not built');

  const answer = await oracle.ask({ op: 'validate', config, modes: ['metal'] });
  expect(answer.verdicts?.['metal']?.errors).toHaveLength(1);
});

test(`${MUTATIONS} mutated configs get the verdict of the first patch release of 1.13`, async ({ skip }) => {
  const oracle = oracleOf('oracle-1.13.0');
  if (oracle === undefined) return skip('oracle not built');

  const material = materialOf('1.13');

  const { differences } = await verdicts(oracle, 'v1.13.0', (draw) =>
    mutated(draw.from(material.bases), material, draw),
  );

  expect(differences).toEqual([]);
});

test('the tables were read from the releases that the oracle is built with', () => {
  for (const minor of TALOS_MINORS) expect(documentTable(minor).machinery).toBe(MACHINERY[minor]);
});

interface Compared {
  readonly name: string;
  readonly config: string;
  readonly talos: string;
  readonly mode: OracleMode;
}

function difference(verdict: Summary, { name, config, talos, mode }: Compared): readonly string[] {
  const ichor = summaryOfIchor(config, talos, mode);
  if (equal(verdict, ichor)) return [];
  return [`${name} (${mode}): Talos ${JSON.stringify(verdict)}, Ichor ${ichor.outcome}: ${ichor.said.join('; ')}`];
}

/** Warnings count when the config is taken; what is refused is refused. */
function equal(one: Summary, other: Summary): boolean {
  return one.outcome === other.outcome && (one.outcome !== 'taken' || one.hasWarnings === other.hasWarnings);
}

function examples(minor: TalosMinor): readonly string[] {
  const folder = join('test', 'fixtures', 'talos', 'documents', minor);
  return readdirSync(folder)
    .toSorted()
    .map((file) => readFileSync(join(folder, file), 'utf8'));
}
