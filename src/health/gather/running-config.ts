/** Extracts the settings that the doctor needs from a machine config. The config itself never becomes evidence. */
import { quotaOf } from '../../observe/facts/etcd-room.ts';
import { configValues } from '../../talos/config-values.ts';
import { secretFieldsIn } from '../../talos/settings/secret-fields.ts';
import { effectiveConfig } from '../../talos/effective/effective-config.ts';
import { textAt } from '../../talos/effective/accessors.ts';
import type { RunningConfig } from '../evidence.ts';

export function runningConfig(text: string): RunningConfig {
  const {
    links,
    vips,
    kubernetes,
    firewall,
    registries,
    nameservers,
    userDisks = [],
  } = effectiveConfig(configValues(text) ?? []);
  const mirrorsWithoutApi = registries.mirrors.flatMap(({ registry, withoutApi = [] }) =>
    withoutApi.map((url) => ({ registry, url })),
  );

  return {
    links: links
      .filter(({ isVirtual }) => !isVirtual)
      .map(({ selector, dhcp, addresses }) => ({
        name: selector.kind === 'name' ? selector.name : undefined,
        dhcp,
        addresses,
      })),
    vips,
    cni: kubernetes.cni.kind,
    hasKubeProxy: kubernetes.kubeProxy,
    hasFirewall: firewall.blocks || firewall.rules.length > 0,
    mirrors: registries.mirrors.flatMap(({ endpoints }) => endpoints),
    mirrorsWithoutApi: mirrorsWithoutApi.length > 0 ? mirrorsWithoutApi : undefined,
    nameServers: nameservers,
    userDisks: userDisks.length > 0 ? userDisks : undefined,
    etcdQuotaBytes: quotaOf(text),
  };
}

/** The secret values in a config. For a `NAME=value` entry the bare value is included too, if it is long enough to be a key. */
export function secretsIn(text: string): readonly string[] {
  return (configValues(text) ?? [])
    .flatMap((document) => secretFieldsIn(textAt(document, 'kind') ?? 'v1alpha1', document))
    .flatMap((field) => [field.text, /^\w+=(.{12,})/.exec(field.text)?.[1] ?? []].flat());
}
