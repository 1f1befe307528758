/**
 * A whole config instead of a patch: nothing generated is merged into it, so its documents must say themselves what the fields implied.
 * Without that 1.14 takes Flannel and the control plane's taint away, and gives the API server neither authorizers nor an authentication config
 * that it can read.
 */
import { ANONYMOUS_HEALTH_CHECKS, CONTROL_PLANE_LABEL } from '../generate/policies.ts';
import { objectionsTo } from '../validate/validate.ts';
import { isDeletion, recordOf, target, textOf } from './rule.ts';
import type { Target, TargetField } from './rule.ts';

export function isWholeConfig(plain: unknown): boolean {
  const machine = recordOf(recordOf(plain)['machine']);
  return machine['type'] !== undefined && machine['token'] !== undefined;
}

/** Kinds of documents that Talos refuses in this config, each with the reason. */
export function refusedDocuments(config: string, talos: string): ReadonlyMap<string, string> {
  return new Map(
    objectionsTo(config, { mode: 'metal', talos }).flatMap(({ document, message }) =>
      document === undefined ? [] : [[document.kind, message]],
    ),
  );
}

/** `kinds` are the documents that took something over: a field that stays implies what it always did. */
export function impliedDocuments(plain: unknown, kinds: ReadonlySet<string>): readonly Target[] {
  const { machine, cluster } = recordOf(plain);
  if (textOf(recordOf(machine)['type']) === 'worker') return [];
  const { allowSchedulingOnControlPlanes, allowSchedulingOnMasters, network } = recordOf(cluster);
  const isOpen = allowSchedulingOnControlPlanes === true || allowSchedulingOnMasters === true;
  const cni = textOf(recordOf(recordOf(network)['cni'])['name']) || 'flannel';
  return [
    ...(kinds.has('KubeNodeConfig') ? [nodeRegistration(isOpen)] : []),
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

/** The label has dots in its name: no path in words. */
function nodeRegistration(isOpen: boolean): Target {
  const fields: TargetField[] = [{ path: ['labels', CONTROL_PLANE_LABEL], value: '' }];
  if (!isOpen) fields.push({ path: ['taints', CONTROL_PLANE_LABEL], value: 'NoSchedule' });
  return { kind: 'KubeNodeConfig', fields };
}

/** There is nothing to delete from: what is not written is not there. */
export function isForPatches({ value }: TargetField): boolean {
  return isDeletion(value);
}
