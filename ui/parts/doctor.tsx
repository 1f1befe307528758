/** The doctor's causes. It stays folded while it finds only what the top of the page reports already. */
import { useState } from 'preact/hooks';
import type { CauseId, DoctorView, Note } from '../../src/server/ui/model.ts';
import { useLive } from '../api.ts';
import { pathOf } from '../route.ts';
import { counted } from '../words.ts';
import { Card, Fold, Loaded, Mark, Prose, RelativeTime } from './basics.tsx';

interface DiagnosisProps {
  readonly cluster: string;
  readonly notes: readonly Note[];
}

/** The doctor reads the logs of every node, so it runs automatically only if the cluster has a failure. */
export function Doctor({ isNeeded, ...props }: DiagnosisProps & { readonly isNeeded: boolean }) {
  const [isAsked, setAsked] = useState(false);
  if (isNeeded || isAsked) return <Diagnosis {...props} takesFocus={isAsked} />;

  return (
    <Card
      title="Doctor"
      aside={
        <button type="button" onClick={() => setAsked(true)}>
          Examine the nodes
        </button>
      }
    />
  );
}

function Diagnosis({ cluster, notes, takesFocus }: DiagnosisProps & { readonly takesFocus: boolean }) {
  const live = useLive<DoctorView>(pathOf('clusters', cluster, 'doctor'), 10_000);
  const { data, problem } = live;
  const idOf = ({ rule, nodes }: CauseId): string => [rule, ...nodes].join(' ');
  const reported = new Set([...notes.flatMap(({ cause }) => cause ?? []), ...(data?.reported ?? [])].map(idOf));
  const further = data?.causes.filter((cause) => !reported.has(idOf(cause))) ?? [];
  const known = data?.causes.filter((cause) => reported.has(idOf(cause))) ?? [];
  const noun = known.length > 0 ? 'further problem' : 'problem';

  return (
    <Fold
      title="Doctor"
      takesFocus={takesFocus}
      isOpen={further.length > 0 || problem !== undefined}
      aside={
        data === undefined ? (
          problem === undefined && 'examining…'
        ) : (
          <>
            {further.length === 0 ? `no ${noun}` : counted(further.length, noun)}
            <span class="wide">
              , examined <RelativeTime at={data.at} />
            </span>
          </>
        )
      }
    >
      <Loaded live={live}>
        {({ unread }) => (
          <>
            {[...further, ...known].map((cause, index) => (
              <Cause cause={cause} isOpen={index === 0} />
            ))}
            {unread.length > 0 && (
              <details class="cause">
                <summary class="dim">{`Not examined: ${counted(unread.length, 'part')}`}</summary>
                <p class="lines">{unread.join('\n')}</p>
              </details>
            )}
          </>
        )}
      </Loaded>
    </Fold>
  );
}

function Cause({ cause, isOpen }: { readonly cause: DoctorView['causes'][number]; readonly isOpen: boolean }) {
  const { tone, text, rule, why, evidence, consequences, remedy } = cause;
  return (
    <details class="cause" open={isOpen}>
      <summary>
        <Mark tone={tone} />
        <b>
          <Prose text={text} />
        </b>
        <span class="tag wide">{rule}</span>
      </summary>
      <dl class="facts">
        <dt>Why</dt>
        <dd>
          <Prose text={why} />
        </dd>
        {evidence.length > 0 && (
          <>
            <dt>Evidence</dt>
            <dd class="mono">{evidence.join('\n')}</dd>
          </>
        )}
        {consequences.length > 0 && (
          <>
            <dt>Consequences</dt>
            <dd>{consequences.join('\n')}</dd>
          </>
        )}
        <dt>Fix</dt>
        <dd>
          <Prose text={remedy} />
        </dd>
      </dl>
    </details>
  );
}
