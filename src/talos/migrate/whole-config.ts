/**
 * Migration of a full config. Unlike a patch, it gets no generated defaults, so its documents must state what the old fields implied.
 * Otherwise 1.14 drops Flannel and the control-plane taint, and the API server has no authorizers or readable authentication config.
 */
import { ANONYMOUS_HEALTH_CHECKS, CONTROL_PLANE_LABEL } from '../generate/policies.ts';
import { errorsByKnownRules } from '../validate/validate.ts';
import { isDeletion, recordOf, target, textOf } from './rule.ts';
import type { Target, TargetField } from './rule.ts';

export function isWholeConfig(plain: unknown): boolean {
  const machine = recordOf(recordOf(plain)['machine']);
  return machine['type'] !== undefined && machine['token'] !== undefined;
}

/** Kinds of documents that Talos refuses in this config, each with the reason. */
export function refusedDocuments(config: string, talos: string): ReadonlyMap<string, string> {
  return new Map(
    errorsByKnownRules(config, { mode: 'metal', talos }).flatMap(({ document, message }) =>
      document === undefined ? [] : [[document.kind, message]],
    ),
  );
}

/** Adds defaults for the migrated document `kinds`. Fields that stay in v1alpha1 keep their implicit defaults. */
export function impliedDocuments(plain: unknown, kinds: ReadonlySet<string>): readonly Target[] {
  const { machine, cluster } = recordOf(plain);
  if (textOf(recordOf(machine)['type']) === 'worker') return [];

  const { allowSchedulingOnControlPlanes, allowSchedulingOnMasters, network } = recordOf(cluster);
  const allowsScheduling = allowSchedulingOnControlPlanes === true || allowSchedulingOnMasters === true;
  const cni = textOf(recordOf(recordOf(network)['cni'])['name']) || 'flannel';

  return [
    ...(kinds.has('KubeNodeConfig') ? [nodeRegistration(allowsScheduling)] : []),
    ...(network !== undefined && cni === 'flannel'
      ? [target('KubeFlannelCNIConfig', { backendType: 'vxlan', backendPort: 4789 })]
      : []),
    ...(kinds.has('KubeAPIServerConfig')
      ? [
          target('KubeAuthenticationConfig', { configuration: { anonymous: ANONYMOUS_HEALTH_CHECKS, jwt: [] } }),
          target('KubeAuthorizerConfig', { type: 'Node' }, 'node'),
          target('KubeAuthorizerConfig', { type: 'RBAC' }, 'rbac'),
        ]
      : []),
  ];
}

/** Builds a control plane's KubeNodeConfig. It cannot use the dotted paths of `target()`, because the label key itself contains dots. */
function nodeRegistration(allowsScheduling: boolean): Target {
  const fields: TargetField[] = [{ path: ['labels', CONTROL_PLANE_LABEL], value: '' }];
  if (!allowsScheduling) fields.push({ path: ['taints', CONTROL_PLANE_LABEL], value: 'NoSchedule' });
  return { kind: 'KubeNodeConfig', fields };
}

/** True for a deletion, which is meaningless in a full config. */
export function isDeletionField({ value }: TargetField): boolean {
  return isDeletion(value);
}
