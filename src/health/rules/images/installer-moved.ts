import { defineRule } from '../../rule.ts';
import { inPulls } from '../../search.ts';
import { thenApply } from '../../remedy.ts';
import { THE_FILE } from '../../file-terms.ts';

export const installerMoved = defineRule({
  id: 'installer-moved',
  component: 'images',
  reads: ['symptoms'],
  uses: ['pods'],
  title: 'ghcr.io has no installer for Talos 1.14',
  why: 'From 1.14 on, installers come only from the Image Factory.',
  settings: [],
  remedy: [`Remove \`image.installer\` from ${THE_FILE}`, thenApply(), '.'],
  texts: { other: ['ghcr.io/siderolabs/installer:v1.14…not found'] },
  find: inPulls,
});
