import { describe, expect, test } from 'vitest';
import { SOUND, load } from '../../test/support/cluster-file.ts';

const withPatches = (text: string): string => `${SOUND.trimEnd()}\npatches:\n${text}\n`;

describe('formatting quirks in cluster files', () => {
  test.each([
    ['a comment that is indented with a tab', withPatches('\t# why\n  - machine: { sysctls: { a.b: "1" } }')],
    ['a patch of comments only', withPatches('  - |\n    # later: machine.sysctls')],
    [
      'one anchor that is used 150 times',
      withPatches(
        `  - machine: { nodeLabels: { a: &a "1", ${Array.from({ length: 150 }, (_, at) => `l${at}: *a`).join(', ')} } }`,
      ),
    ],
  ])('%s loads without errors', async (_what, text) => {
    const { findings } = await load(text);

    expect(findings.filter(({ severity }) => severity === 'error')).toEqual([]);
  });

  test('an invisible character is an error if its line has another error, and otherwise a warning', async () => {
    const wrong = await load(SOUND.replace(/^talos: .*$/m, 'talos: "v1.13.9\u00A0"'));
    const harmless = await load(withPatches('  - machine: { nodeAnnotations: { note: "a\u00A0b" } }'));
    const found = (findings: typeof wrong.findings) => findings.filter(({ rule }) => rule === 'invisible-character');

    expect(found(wrong.findings)).toMatchObject([{ severity: 'error', where: { column: 16 } }]);
    expect(found(harmless.findings)).toMatchObject([{ severity: 'warning' }]);
  });
});
