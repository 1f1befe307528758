import type { Rule } from '../../rule.ts';
import { inVolumes } from '../../search.ts';
import { conditional } from '../../remedy.ts';

export const volumeMismatch: Rule = {
  id: 'volume-mismatch',
  component: 'disk',
  reads: ['observation'],
  title: "A volume's format on disk differs from the config",
  why: 'A partition of that name is left over from earlier use, or the config has lost its encryption settings.',
  remedy: ['Put the old settings back. If the data is not needed, run ', conditional('ichor wipe NODE VOLUME'), '.'],
  texts: { talos: ['filesystem type mismatch', 'block dev type mismatch', 'no encryption config provided'] },
  find: inVolumes,
};
