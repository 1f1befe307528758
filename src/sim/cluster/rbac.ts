/** Authorizes a request by the stored roles and bindings, as Kubernetes' RBAC does. Aggregated and built-in ClusterRoles are not simulated. */
import { listAt, textAt, textsAt, type Tree } from '../machine/tree.ts';

export interface ApiUser {
  readonly name: string;
  readonly groups: readonly string[];
}

interface Attributes {
  readonly verb: string;
  readonly group: string;
  /** With its subresource: `pods/log`. */
  readonly resource: string;
  readonly namespace: string | undefined;
  readonly name: string | undefined;
}

/** The ClusterRole system:discovery opens these to every authenticated user. */
const DISCOVERY = /^\/(api(\/v1)?|apis(\/[^/]+){0,2})$/;
const RESOURCE = /^\/(?:api|apis\/([^/]+))\/[^/]+(?:\/namespaces\/([^/]+)(?=\/))?\/([^/]+)(?:\/([^/]+))?(?:\/([^/]+))?/;
const VERBS: Readonly<Record<string, string>> = { POST: 'create', PUT: 'update', PATCH: 'patch', DELETE: 'delete' };

export function isAuthorized(
  stored: Readonly<Record<string, Tree>>,
  user: ApiUser,
  method: string,
  path: string,
): boolean {
  if (user.groups.includes('system:masters')) return true;
  if (DISCOVERY.test(path)) return method === 'GET';

  const [, group = '', namespace, plural, name, subresource] = RESOURCE.exec(path) ?? [];
  if (plural === undefined) return false;

  const verb = VERBS[method] ?? (name === undefined ? 'list' : 'get');
  const resource = subresource === undefined ? plural : `${plural}/${subresource}`;

  return rulesOf(Object.values(stored), user, namespace).some((rule) =>
    allows(rule, { verb, group, resource, namespace, name }),
  );
}

/** The real message has the same start as a refusal by admission. */
export function denialText({ name }: ApiUser, method: string, path: string): string {
  return `${path} is forbidden: User "${name}" cannot ${VERBS[method] ?? 'get'} resource`;
}

function rulesOf(stored: readonly Tree[], user: ApiUser, namespace: string | undefined): readonly unknown[] {
  const inScope = stored.filter(
    (object) => String(object['kind']).startsWith('Cluster') || textAt(object, 'metadata', 'namespace') === namespace,
  );
  const bindings = inScope
    .filter(({ kind }) => kind === 'ClusterRoleBinding' || kind === 'RoleBinding')
    .filter((binding) => listAt(binding, 'subjects').some((subject) => isSubject(subject, user)));

  return bindings.flatMap((binding) => {
    const role = inScope.find(
      (object) =>
        object['kind'] === textAt(binding, 'roleRef', 'kind') &&
        textAt(object, 'metadata', 'name') === textAt(binding, 'roleRef', 'name'),
    );
    return listAt(role, 'rules');
  });
}

function isSubject(subject: unknown, user: ApiUser): boolean {
  const kind = textAt(subject, 'kind');
  const name = textAt(subject, 'name') ?? '';
  if (kind === 'Group') return user.groups.includes(name);

  return user.name === (kind === 'User' ? name : `system:serviceaccount:${textAt(subject, 'namespace')}:${name}`);
}

function allows(rule: unknown, { verb, group, resource, name }: Attributes): boolean {
  const has = (key: string, wanted: string): boolean => textsAt(rule, key).some((one) => one === '*' || one === wanted);
  const names = textsAt(rule, 'resourceNames');

  return (
    has('verbs', verb) &&
    has('apiGroups', group) &&
    has('resources', resource) &&
    (names.length === 0 || names.includes(name ?? ''))
  );
}
