/** Lists differing settings, each with the running value above the desired value. */
import type { Difference } from '../../src/server/ui/model.ts';

export function Differences({ settings }: { readonly settings: readonly Difference[] }) {
  return (
    <ul class="differences">
      {settings.map(({ place, change, from, to, effect }) => (
        <li>
          <p>
            <span class="mono">{place}</span>
            {effect !== undefined && <span class="tag">{effect}</span>}
          </p>
          {change !== 'added' && <del>{`- ${from ?? '(value not shown)'}`}</del>}
          {change !== 'removed' && <ins>{`+ ${to ?? '(value not shown)'}`}</ins>}
        </li>
      ))}
    </ul>
  );
}
