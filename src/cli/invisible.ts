/** Reports invisible characters in patches, which can make a patch fail or behave unexpectedly. */
import { IchorError } from '../base/errors.ts';
import { invisibleCharacters } from '../base/yaml-mistakes.ts';
import type { IchorContext } from './context.ts';
import { say } from './output.ts';

/** Runs `work` and reports the first invisible character: as a hint if the work fails, otherwise as a warning. */
export function reportingInvisibleCharacters<T>(context: IchorContext, patches: readonly string[], work: () => T): T {
  const [found] = patches.flatMap(invisibleCharacters);
  if (found === undefined) return work();

  const place = `line ${found.line}, column ${found.column} of the patch`;
  let done: T;

  try {
    done = work();
  } catch (reason) {
    if (!(reason instanceof IchorError) || reason.hint === found.hint) throw reason;
    throw new IchorError(reason.code, reason.message, {
      hint: `In ${place} there is an invisible character: ${found.character}. ${found.hint}`,
      cause: reason,
    });
  }

  say(context, `warning: ${place}: ${found.message}`);
  return done;
}
