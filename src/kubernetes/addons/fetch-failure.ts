/** Tells why a Git repository could not be fetched. */
import type { GitOpsObject } from '../kinds/gitops.ts';
import { conditionText, currentCondition } from '../kinds/reported.ts';
import { isSuspended } from './state.ts';
import { applicationSetError, argoError } from './argo-status.ts';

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
export function fetchFailureOf(object: GitOpsObject): FetchFailure | undefined {
  const error = sourceError(object) ?? '';
  const cause = causeOf(error);
  if (cause === undefined) return undefined;
  if (object.kind === 'GitRepository') return { cause, url: object.spec.url ?? '' };
  if (object.kind === 'ApplicationSet') {
    // The error does not say which of several repositories it is about.
    const [url, ...others] = new Set(object.spec.generators);
    return url === undefined || others.length > 0 ? undefined : { cause, url };
  }

  // Argo CD reports the refusal of a chart's server, or of a remote base, in the same condition.
  if (object.kind !== 'Application' || !/list refs|git fetch origin|to a commit SHA/.test(error)) return undefined;

  const index = Number(/for source (\d+) of/.exec(error)?.[1] ?? 1) - 1;
  const source = object.spec.sources[index] ?? object.spec.source;

  return { cause, url: source?.repoURL ?? '' };
}

function causeOf(error: string): FetchFailure['cause'] | undefined {
  if (/knownhosts: |Host key verification failed/.test(error)) return 'host-key';
  if (isLoginRefusal(error)) return 'login';
  return /couldn't find remote ref|repository is empty|to a commit SHA/.test(error) ? 'branch' : undefined;
}

/** The error for which a source of Flux, an Application or an ApplicationSet waits for its next attempt. */
export function sourceError(object: GitOpsObject): string | undefined {
  if (isSuspended(object)) return undefined;
  if (object.kind === 'Application') return argoError(object);
  if (object.kind === 'ApplicationSet') return applicationSetError(object);

  const ready = currentCondition(object, 'Ready');
  return object.kind.endsWith('Repository') && ready?.status === 'False' ? conditionText(ready) : undefined;
}
