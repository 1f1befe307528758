/** Shortens the lists of settings in a run's lines, since its plan has shown them. */
import { counted } from '../../base/plural.ts';
import { needText } from '../../lifecycle/config/index.ts';
import { outcomeOf, type Step } from '../../lifecycle/core/index.ts';

const MAX_LIST_LENGTH = 100;

/** A long list of the step's settings loses its values, or becomes their number if it is still too long. */
export function withShortSettings(text: string, step: Step | undefined): string {
  const settings = step === undefined || text.length <= MAX_LIST_LENGTH ? [] : (outcomeOf(step).settings ?? []);
  if (settings.length === 0) return text;
  // A step's description names what an image needs without the words of its outcome.
  const one = [...settings, ...settings.map((setting) => setting.replace(needText(''), ''))]
    .toSorted((left, right) => right.length - left.length)
    .map((setting) => setting.replaceAll(/[$()*+.?[\\\]^{|}]/g, String.raw`\$&`))
    .join('|');
  return text.replaceAll(new RegExp(`(?:${one})(?:, (?:${one}))*`, 'g'), (list) => {
    if (list.length <= MAX_LIST_LENGTH) return list;
    const names = (list.match(new RegExp(one, 'g')) ?? []).map((setting) => setting.replace(/ [=(].*/s, ''));
    return names.join(', ').length <= MAX_LIST_LENGTH ? names.join(', ') : counted(names.length, 'setting');
  });
}
