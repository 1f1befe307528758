import { assert, expect, test } from 'vitest';
import { chooseStages, runStages, type Request, type Stage } from './sequence.ts';
import { renderSummary } from './summary.ts';

const pass = async () => undefined;
const UNIT = { name: 'unit', run: () => Promise.reject(new Error('a test failed')) };
const TALOS = { name: 'talos', run: pass, onRequest: 'real Talos' };
const STAGES = [{ name: 'static', run: pass }, UNIT, { name: 'e2e', run: pass }, TALOS];
const choose = (line: string, stages: readonly Stage[] = STAGES) =>
  chooseStages(stages, line.split(' ').filter(Boolean));

function requestFor(line: string, stages?: readonly Stage[]): Request {
  const request = choose(line, stages);
  assert(request !== undefined);
  return request;
}

test.each([
  ['', 'static passed, unit FAILED, e2e not run'],
  ['--keep-going', 'static passed, unit FAILED, e2e passed'],
  ['talos static', 'static passed, talos passed'],
  ['--ci --from e2e', 'e2e passed, talos passed'],
  ['--all e2e', 'e2e passed'],
  ['--all --from e2e', 'e2e passed, talos passed'],
])('`npm test -- %s` ends with: %s', async (line, expected) => {
  const results = await runStages(requestFor(line), () => undefined);

  expect(results.map(({ name, state }) => `${name} ${state}`).join(', ')).toBe(expected);
});

test('a stage runs at the same time as the one that it names, and alone if that is not chosen', async () => {
  const { promise, resolve: release } = Promise.withResolvers<void>();
  const waits = { name: 'contract', run: () => promise };
  const beside = { name: 'talos', runsBeside: 'contract', run: async () => release() };
  const statesOf = async (stages: readonly Stage[]) =>
    (await runStages(requestFor('', stages), () => undefined)).map(({ state }) => state);

  expect(await statesOf([waits, beside])).toEqual(['passed', 'passed']);
  expect(await statesOf([UNIT, beside])).toEqual(['FAILED', 'not run']);
});

test('the stages beside one stage run one after another', async () => {
  const events: string[] = [];
  const stage = (name: string, runsBeside?: string): Stage => ({
    name,
    runsBeside,
    run: async () => events.push(`${name} starts`) && (await pass(), events.push(`${name} ends`)),
  });

  await runStages(requestFor('', [stage('a'), stage('b', 'a'), stage('c', 'a'), stage('d')]), () => undefined);

  expect(events.join(', ')).toBe('a starts, b starts, a ends, b ends, c starts, c ends, d starts, d ends');
});

test('a plain run takes the sample and names the rest; --all takes the rest instead', () => {
  const stages = [{ name: 'quick', isSample: true, run: pass }, TALOS];
  const plain = requestFor('', stages);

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
