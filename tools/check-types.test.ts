import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';

const SCRIPT = fileURLToPath(new URL('check-types.js', import.meta.url));
const DECLARATIONS = `
interface Car { name: string; colour?: string; roof?: { isOpen: boolean; colour?: string } }
declare const isRed: boolean, colour: string, colr: string;
declare function park(car?: Car): void;
declare function optional<K extends string, V>(key: K, value: V | undefined): { [P in K]?: V };
`;

/** The compiler accepts each of these with any `KEY`. */
const SPREADS = [
  "park({ name: '…', ...(isRed && { KEY: 'red' }) });",
  "park({ name: '', ...(isRed ? {} : { KEY: 'red' }) });",
  "park({ name: '', ...(isRed ? { KEY } : {}) });",
  "park({ name: '', ...(isRed && ({ 'KEY': 'red' } as const)) });",
  "park({ name: '', ...(isRed && { ...(isRed && { KEY }) }) });",
  "park({ name: '', roof: { isOpen: true, ...(isRed && { KEY }) } });",
  "park({ name: '', ...optional('KEY', 'red') });",
  "export const cars: readonly (Car | string)[] = [{ name: '', ...(isRed && { KEY }) }];",
  "export const sold: Car & { price: number } = { name: '', price: 1, ...(isRed && { KEY }) };",
  "export const order = async (): Promise<Car> => ({ name: '', ...(isRed && { KEY }) });",
  "export const checked = { name: '', ...(isRed && { KEY }) } satisfies Car;",
];

function check(lines: readonly string[], options: object = {}): { status: number | null; errors: string[] } {
  const cwd = mkdtempSync(join(tmpdir(), 'ichor-types-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const compilerOptions = { strict: true, noEmit: true, skipLibCheck: true, lib: ['es2015'], types: [], ...options };
  writeFileSync(join(cwd, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
  writeFileSync(join(cwd, 'declared.d.ts'), DECLARATIONS);
  writeFileSync(join(cwd, 'cars.ts'), lines.join('\n'));
  const { status, stdout } = spawnSync(process.execPath, [SCRIPT, 'tsconfig.json'], { cwd, encoding: 'utf8' });

  return { status, errors: stdout.split('\n').filter((line) => line !== '') };
}

test('a misspelt key fails the check in each form of spread, with its position', () => {
  const errors = SPREADS.map((line, index) =>
    expect.stringContaining(`cars.ts(${index + 1},${line.search(/'?KEY/) + 1}): error: The spread key 'colr' does not`),
  );

  expect(check(SPREADS.map((line) => line.replace('KEY', 'colr')))).toEqual({ status: 1, errors });
});

test('the right key passes, and so does any key where the type allows it', () => {
  const lines = [
    ...SPREADS.map((line) => line.replace('KEY', 'colour')),
    'export const inferred = { ...(isRed && { colr }) };',
    'export const record: Record<string, string> = { ...(isRed && { colr }) };',
    'export const anything: unknown = { ...(isRed && { colr }) };',
    "export const either: Car | { colr?: string } = { name: '', ...(isRed && { colr }) };",
    "export const generic = Object.freeze({ name: '', ...(isRed && { colr }) });",
  ];

  expect(check(lines)).toEqual({ status: 0, errors: [] });
});

test.each([
  ['a wrong type', '/* … */ park({ name: 1 });', {}, 'cars.ts(1,16): error TS2322'],
  ['wrong syntax', 'park(;', {}, 'error TS1005'],
  ['a name that is declared twice', 'let twice; let twice;', {}, 'error TS2451'],
  ['an unused name', 'const unused = 1; export {};', { noUnusedLocals: true }, 'error TS6133'],
  ['an unknown option', '', { strct: true }, "Unknown compiler option 'strct'"],
  ['missing types', '', { types: ['absent'] }, 'error TS2688'],
])('%s fails the check, as it fails tsc', (_, line, options, error) => {
  expect(check([line], options)).toEqual({
    status: 1,
    errors: expect.arrayContaining([expect.stringContaining(error)]),
  });
});
