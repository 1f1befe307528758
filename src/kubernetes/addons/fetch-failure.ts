/** Tells why a Git repository could not be fetched. */
import { map, objects, text } from '../objects.ts';
import type { LiveObject } from '../port.ts';
import { argoError, currentCondition, isSuspended } from './state.ts';
import type { Fields } from '../../base/record.ts';
import { applicationSetError } from './argo-status.ts';

/** A refusal in the words of Git, SSH, GitHub, GitLab, Flux and Argo CD. A bare 403 may be meant for this computer's address. */
const REFUSED =
  /Authentication failed|(?<!proxy )authentication required|authorization failed|unable to authenticate|Permission denied \(|repository (?:'.*' )?not found|access to repository not granted|project you were looking for could not be found|does not appear to be a git repository/i;

export function isLoginRefusal(error: string): boolean {
  return REFUSED.test(error);
}

/** A failed fetch that a person can end on the Git server, or in the cluster file. */
export interface FetchFailure {
  readonly cause: 'login' | 'host-key' | 'branch';
  /** As the object has it, so it may contain a login. */
  readonly url: string;
}

/** Undefined for any other error, and for other kinds than GitRepository, Application and ApplicationSet. */
export function fetchFailureOf(live: LiveObject): FetchFailure | undefined {
  const error = sourceError(live) ?? '';
  const spec = map(live, 'spec');
  const cause = causeOf(error);
  if (cause === undefined) return undefined;
  if (live.kind === 'GitRepository') return { cause, url: text(spec, 'url') ?? '' };
  if (live.kind === 'ApplicationSet') {
    // The error does not say which of several repositories it is about.
    const [url, ...others] = new Set(generatorRepositories(spec));
    return url === undefined || others.length > 0 ? undefined : { cause, url };
  }

  // Argo CD reports the refusal of a chart's server, or of a remote base, in the same condition.
  if (live.kind !== 'Application' || !/list refs|git fetch origin|to a commit SHA/.test(error)) return undefined;

  const index = Number(/for source (\d+) of/.exec(error)?.[1] ?? 1) - 1;
  return { cause, url: text(objects(spec['sources'])[index] ?? map(spec, 'source'), 'repoURL') ?? '' };
}

function generatorRepositories({ generators }: Fields): readonly string[] {
  return objects(generators).flatMap(
    (one) => text(map(one, 'git'), 'repoURL') ?? generatorRepositories({ ...map(one, 'matrix'), ...map(one, 'merge') }),
  );
}

function causeOf(error: string): FetchFailure['cause'] | undefined {
  if (/knownhosts: |Host key verification failed/.test(error)) return 'host-key';
  if (isLoginRefusal(error)) return 'login';
  return /couldn't find remote ref|repository is empty|to a commit SHA/.test(error) ? 'branch' : undefined;
}

/** The error for which a source of Flux, an Application or an ApplicationSet waits for its next attempt. */
export function sourceError(live: LiveObject): string | undefined {
  if (isSuspended(live)) return undefined;
  if (live.kind === 'Application') return argoError(live);
  if (live.kind === 'ApplicationSet') return applicationSetError(live);
  const ready = currentCondition(live, 'Ready');
  return live.kind.endsWith('Repository') && ready?.status === 'False' ? ready.text : undefined;
}
