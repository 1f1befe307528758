/** The error for a schematic that the Image Factory would reject. */
import { IchorError } from '../../base/errors.ts';

export function schematicError(why: string, line = 0): IchorError {
  const place = line > 0 ? ` (line ${line})` : '';
  return new IchorError('invalid-input', `the schematic${place} ${why}`, {
    hint: 'A schematic holds overlay and customization only; see the Image Factory documentation for its fields.',
  });
}
