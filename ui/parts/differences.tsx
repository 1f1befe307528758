/** Lists differing settings, each with the running value above the desired value. */
import type { Difference } from '../../src/server/ui/model.ts';

const VERBS = { added: 'The file adds', changed: 'The file changes', removed: 'The file lacks' } as const;

export function Differences({ settings }: { readonly settings: readonly Difference[] }) {
  return (
    <ul class="differences">
      {settings.map(({ place, change, from, to, effect, where }) => (
        <li>
          <p>
            {VERBS[change]} <code>{place}</code>
            {where !== undefined && (
              <>
                , in <span class="mono where">{where}</span>
              </>
            )}
            .{effect !== undefined && <span class="tag">{effect}</span>}
          </p>
          {change !== 'added' && <del>{`- ${from ?? '(value not shown)'}`}</del>}
          {change !== 'removed' && <ins>{`+ ${to ?? '(value not shown)'}`}</ins>}
        </li>
      ))}
    </ul>
  );
}
