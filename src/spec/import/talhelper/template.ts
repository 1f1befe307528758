/** Evaluates Go templates in talhelper files. They access the machine config by Talos' Go field names (`.MachineConfig.MachineNetwork`). */
import { isRecord } from '../../patch-facts.ts';
import { runTemplate } from '../go-template/run.ts';
import type { PlainMap } from '../plain-yaml.ts';

/** A YAML key is usually the Go field name minus its struct prefix. The exceptions follow (`machinery/config/types/v1alpha1/v1alpha1_types.go`). */
const FIELDS: Readonly<Record<string, string>> = {
  MachineConfig: 'machine',
  ClusterConfig: 'cluster',
  NetworkHostname: 'hostname',
  NameServers: 'nameservers',
  MachineCertSANs: 'certSANs',
  NetworkInterfaces: 'interfaces',
  ClusterID: 'id',
  ClusterName: 'clusterName',
  ControlPlane: 'controlPlane',
  ClusterNetwork: 'network',
  DNSDomain: 'dnsDomain',
  PodSubnet: 'podSubnets',
  ServiceSubnet: 'serviceSubnets',
};
const PREFIXES = ['Machine', 'Cluster', 'Network', 'Install', 'Kubelet', 'Device'];

export function renderGoTemplate(template: string, legacy: PlainMap, place: string): string {
  const hint = 'Replace the template with its output (`talhelper genconfig` shows it), then import again.';
  return runTemplate(template, { data: legacy, place, hint, field: fieldOf }).text;
}

/** An optional field that is not set prints as Go's zero value. */
function fieldOf(holder: unknown, name: string): unknown {
  if (!isRecord(holder)) return '';
  const key = keysFor(name).find((candidate) => candidate in holder);
  return key === undefined ? '' : (holder[key] ?? '');
}

function keysFor(name: string): readonly string[] {
  const stripped = PREFIXES.filter((prefix) => name.startsWith(prefix)).map((prefix) => name.slice(prefix.length));
  const own = FIELDS[name];
  return [
    ...(own === undefined ? [] : [own]),
    ...[name, ...stripped].map((text) => text.slice(0, 1).toLowerCase() + text.slice(1)),
  ];
}
