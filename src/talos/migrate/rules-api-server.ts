/**
 * Migrates API server arguments. Talos 1.14 always uses structured authentication and authorization, which conflict with the equivalent flags.
 * OpenID Connect and anonymous-auth flags become a KubeAuthenticationConfig (kube-apiserver, `pkg/kubeapiserver/options/authentication.go`).
 */
import { isMap, isScalar, YAMLMap } from 'yaml';
import type { Node } from 'yaml';
import type { PlainObject } from '../documents-text.ts';
import { ANONYMOUS_HEALTH_CHECKS } from '../generate/policies.ts';
import { isDeletion, listOf, recordOf, target } from './rule.ts';
import type { FoundField, MigrationRule, RuleOutcome } from './rule.ts';

type Arguments = ReadonlyMap<string, readonly string[]>;

export const API_SERVER_ARGUMENTS: MigrationRule = {
  since: '1.14',
  path: ['cluster', 'apiServer', 'extraArgs'],
  apply: apiServerArguments,
};

function apiServerArguments({ node, plain }: FoundField): RuleOutcome {
  const given: Arguments = new Map(Object.entries(recordOf(plain)).flatMap(([name, value]) => argument(name, value)));
  const notices: string[] = [];
  const gone = new Set(authorization(given, notices));
  const configuration = authentication(given, gone, notices);
  const rest = withoutArguments(node, gone);

  return {
    targets: [
      ...(configuration === undefined ? [] : [target('KubeAuthenticationConfig', { configuration })]),
      ...(rest === undefined ? [] : [target('KubeAPIServerConfig', { extraArgs: rest })]),
    ],
    notices,
    losses: droppedArguments(given, gone),
  };
}

const CARRIED = /^oidc-(issuer-url|client-id|(username|groups)-(claim|prefix)|required-claim)$/;

/** The consumed arguments that the authentication config does not carry. */
function droppedArguments(given: Arguments, gone: ReadonlySet<string>): readonly string[] {
  return [...gone].flatMap((name) => {
    const value = given.get(name)?.at(-1) ?? '';
    if (name === 'anonymous-auth' && !isTrue(value))
      return `${name} is dropped: by default Talos 1.14 answers anonymous requests for health checks only`;
    if (!name.startsWith('oidc-') || CARRIED.test(name) || value === '') return [];
    if (name === 'oidc-ca-file')
      return `${name} is dropped: put the text of ${value} into jwt[0].issuer.certificateAuthority of the KubeAuthenticationConfig`;

    return name === 'oidc-signing-algs'
      ? `${name} is dropped: structured authentication accepts every asymmetric algorithm`
      : `${name} is dropped: the KubeAuthenticationConfig has no such setting`;
  });
}

/** Reads one argument's values. Skips a `$patch: delete`, which targets another patch's argument and so must stay in `extraArgs`. */
function argument(name: string, value: unknown): readonly (readonly [string, readonly string[]])[] {
  if (value === null || isDeletion(value)) return [];
  return [[name, (Array.isArray(value) ? listOf(value) : [value]).map(String)]];
}

/** Builds the authentication config, or undefined if Talos' default is equivalent. Adds the consumed arguments to `gone`. */
function authentication(given: Arguments, gone: Set<string>, notices: string[]): PlainObject | undefined {
  if (given.has('authentication-config'))
    notices.push(
      'authentication-config is not migrated, and Talos 1.14 refuses it: move the content of its file into a KubeAuthenticationConfig',
    );

  const allowsAnonymous = isTrue(given.get('anonymous-auth')?.at(-1));
  if (given.has('anonymous-auth')) gone.add('anonymous-auth');
  const jwt = openIdConnect(given, gone, notices);
  if (!allowsAnonymous && jwt === undefined) return undefined;

  return {
    anonymous: allowsAnonymous ? { enabled: true } : ANONYMOUS_HEALTH_CHECKS,
    jwt: jwt === undefined ? [] : [jwt],
  };
}

function openIdConnect(given: Arguments, gone: Set<string>, notices: string[]): PlainObject | undefined {
  const names = [...given.keys()].filter((name) => name.startsWith('oidc-'));
  const oidcArgument = (name: string): string => given.get(`oidc-${name}`)?.at(-1) ?? '';
  const url = oidcArgument('issuer-url');
  const audience = oidcArgument('client-id');
  if (names.length === 0) return undefined;
  if (url === '' || audience === '') {
    notices.push(
      `${names.join(', ')}: not migrated, and rejected by Talos 1.14. This patch lacks oidc-issuer-url or oidc-client-id, so write the KubeAuthenticationConfig in the patch that sets them`,
    );
    return undefined;
  }

  for (const name of names) gone.add(name);
  const rules = (given.get('oidc-required-claim') ?? []).flatMap((pairs) => pairs.split(',')).map(requiredClaim);

  return {
    issuer: { url, audiences: [audience] },
    claimMappings: {
      username: { claim: oidcArgument('username-claim') || 'sub', prefix: usernamePrefix(oidcArgument, url) },
      ...(oidcArgument('groups-claim') === ''
        ? {}
        : { groups: { claim: oidcArgument('groups-claim'), prefix: oidcArgument('groups-prefix') } }),
    },
    ...(rules.length === 0 ? {} : { claimValidationRules: rules }),
  };
}

/** The prefix defaults to the issuer, except for e-mail claims. `-` means no prefix. */
function usernamePrefix(oidcArgument: (name: string) => string, issuer: string): string {
  const prefix = oidcArgument('username-prefix');
  if (prefix === '-') return '';
  return prefix === '' && oidcArgument('username-claim') !== 'email' ? `${issuer}#` : prefix;
}

function requiredClaim(pair: string): PlainObject {
  const [claim = '', ...value] = pair.split('=');
  return { claim: claim.trim(), requiredValue: value.join('=') };
}

/** Node and RBAC are always in a generated config. The user must migrate any other authorizer. */
function authorization(given: Arguments, notices: string[]): readonly string[] {
  const names = [...given.keys()].filter((name) => name.startsWith('authorization-'));
  const modes = (given.get('authorization-mode') ?? []).flatMap((text) => text.split(','));
  const isUsual =
    names.every((name) => name === 'authorization-mode') && modes.every((mode) => /^(Node|RBAC)$/.test(mode));
  if (isUsual) return names;

  notices.push(
    `${names.join(', ')}: not migrated, and rejected by Talos 1.14. Write a KubeAuthorizerConfig for each authorizer`,
  );
  return [];
}

function isTrue(text: string | undefined): boolean {
  return text !== undefined && /^(1|t|true)$/i.test(text);
}

/** The remaining arguments with their comments, or undefined if none remain. */
export function withoutArguments(node: Node, gone: ReadonlySet<string>): Node | undefined {
  if (!isMap(node) || gone.size === 0) return node;

  const kept = node.items.filter(({ key }) => !gone.has(String(isScalar(key) ? key.value : key)));
  if (kept.length === 0) return undefined;

  const rest = new YAMLMap();
  rest.items.push(...kept);
  rest.flow = node.flow ?? false;
  return rest;
}
