import { expect, test } from 'vitest';
import { chooseStages, runStages } from './sequence.js';
import { renderSummary } from './summary.js';

const pass = async () => undefined;
const STAGES = [
  { name: 'static', run: pass },
  { name: 'unit', run: () => Promise.reject(new Error('a test failed')) },
  { name: 'e2e', run: pass },
  { name: 'talos', run: pass, onRequest: 'real Talos' },
];
const choose = (line) => chooseStages(STAGES, line.split(' ').filter(Boolean));

test.each([
  ['', 'static passed, unit FAILED, e2e not run'],
  ['--keep-going', 'static passed, unit FAILED, e2e passed'],
  ['talos static', 'static passed, talos passed'],
  ['--ci --from e2e', 'e2e passed, talos passed'],
  ['--all e2e', 'e2e passed'],
  ['--all --from e2e', 'e2e passed, talos passed'],
])('`npm test -- %s` ends with: %s', async (line, expected) => {
  const results = await runStages(choose(line), () => undefined);

  expect(results.map(({ name, state }) => `${name} ${state}`).join(', ')).toBe(expected);
});

test('a stage runs at the same time as the one that it names, and alone if that is not chosen', async () => {
  let release;
  const waits = { name: 'contract', run: () => new Promise((resolve) => (release = resolve)) };
  const beside = { name: 'talos', runsBeside: 'contract', run: async () => release() };
  const statesOf = async (chosen) => (await runStages({ chosen }, () => undefined)).map(({ state }) => state);

  expect(await statesOf([waits, beside])).toEqual(['passed', 'passed']);
  expect(await statesOf([STAGES[1], beside])).toEqual(['FAILED', 'not run']);
});

test('the stages beside one stage run one after another', async () => {
  const events = [];
  const stage = (name, runsBeside) => ({
    name,
    runsBeside,
    run: async () => events.push(`${name} starts`) && (await pass(), events.push(`${name} ends`)),
  });

  await runStages({ chosen: [stage('a'), stage('b', 'a'), stage('c', 'a'), stage('d')] }, () => undefined);

  expect(events.join(', ')).toBe('a starts, b starts, a ends, b ends, c starts, c ends, d starts, d ends');
});

test('a plain run takes the sample and names the rest; --all takes the rest instead', () => {
  const stages = [{ name: 'quick', isSample: true }, STAGES[3]];
  const plain = chooseStages(stages, []);

  expect(plain.chosen).toEqual([stages[0]]);
  expect(renderSummary([], plain.leftOut)).toMatch(/npm test -- --all.*\n +talos +real Talos/);
  expect(chooseStages(stages, ['--all'])).toMatchObject({ chosen: [stages[1]], leftOut: [] });
});

test.each(['src/spec/merge.test.ts', '--project unit', 'test/e2e -t static'])('`%s` is left to Vitest', (line) => {
  expect(choose(line)).toBeUndefined();
});

test.each([
  ['--all uint', 'There is no stage uint'],
  ['--from uint', 'There is no stage uint'],
  ['--from talos', 'No chosen stage is left'],
  ['unit --keep-gong', '--keep-gong'],
])('`%s` is refused', (line, message) => {
  expect(() => choose(line)).toThrow(message);
});
