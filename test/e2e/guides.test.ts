/**
 * The README and the guides do what they say: their marked commands run, in order, on simulated machines, and print what the pages show.
 * With ICHOR_UPDATE_DOCS=1 (`npm run docs:update`) the shown output is first rewritten from the real output.
 */
import { mkdirSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { missingIn, programsOf, readGuide, renderScript, updateGuide } from '../../tools/check-docs.ts';
import { lacksNetworkFor, runInGuideShell } from '../support/guide-shell.ts';
import { hasPrograms } from '../support/needs.ts';
import { screenFaults } from '../support/screen-rules.ts';
import { GUIDE_CLUSTERS } from '../support/guide-clusters.ts';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));
const PAGES = ['README.md', ...readdirSync(`${ROOT}docs/guide`).map((name) => `docs/guide/${name}`)].filter(
  (page) => readGuide(readFileSync(ROOT + page, 'utf8')).length > 0,
);

describe('guides', () => {
  it.for(PAGES)('%s shows cluster files with the versions that `ichor init` writes', (page) => {
    const lines = readFileSync(ROOT + page, 'utf8').match(/^(talos|kubernetes): v\S+/gm) ?? [];

    expect(lines.filter((line) => !GUIDE_CLUSTERS['one-node'].includes(`\n${line}\n`))).toEqual([]);
  });

  it.for(PAGES)('%s works as written', async (page, { skip }) => {
    const text = readFileSync(ROOT + page, 'utf8');
    const blocks = readGuide(text);
    skip(!hasPrograms(...programsOf(blocks)));
    skip(lacksNetworkFor(renderScript(blocks)), 'needs user namespaces and ip');

    const { code, output, screens } = await runInGuideShell(renderScript(blocks));
    mkdirSync(`${ROOT}tmp/guides`, { recursive: true });
    writeFileSync(`${ROOT}tmp/guides/${basename(page, '.md')}.txt`, output);

    expect(code, output).toBe(0);
    const isUpdate = process.env['ICHOR_UPDATE_DOCS'] === '1';
    if (isUpdate) writeFileSync(ROOT + page, updateGuide(text, output));
    const checked = blocks.filter(({ kind }) => !isUpdate || kind !== 'output');
    expect(missingIn(checked, output), output).toEqual([]);

    // Only a terminal ends its lines with a carriage return.
    const faults = screens.map((screen) => screenFaults({ text: screen, isWrapped: screen.includes('\r') }));
    expect((await Promise.all(faults)).flat()).toEqual([]);
  });
});
