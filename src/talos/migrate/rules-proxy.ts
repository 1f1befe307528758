/**
 * Migrates common kube-proxy arguments to config fields. From Talos 1.14 on, kube-proxy has a config file and ignores the equivalent arguments
 * (kube-proxy, `cmd/kube-proxy/app/options.go`).
 */
import type { PlainValue } from '../documents-text.ts';
import { recordOf, target } from './rule.ts';
import type { FoundField, MigrationRule, RuleOutcome } from './rule.ts';
import { withoutArguments } from './rules-api-server.ts';

export const PROXY_ARGUMENTS: MigrationRule = {
  since: '1.14',
  path: ['cluster', 'proxy', 'extraArgs'],
  apply: proxyArguments,
};

type Convert = (text: string) => PlainValue;

const asText: Convert = (text) => text;
const asFlag: Convert = (text) => /^(1|t|true)$/i.test(text);
const asList: Convert = (text) => text.split(',');

const FIELDS: ReadonlyMap<string, readonly [path: string, convert: Convert]> = new Map([
  ['bind-address', ['bindAddress', asText]],
  ['healthz-bind-address', ['healthzBindAddress', asText]],
  ['metrics-bind-address', ['metricsBindAddress', asText]],
  ['nodeport-addresses', ['nodePortAddresses', asList]],
  ['ipvs-strict-arp', ['ipvs.strictARP', asFlag]],
  ['ipvs-scheduler', ['ipvs.scheduler', asText]],
  ['ipvs-exclude-cidrs', ['ipvs.excludeCIDRs', asList]],
  ['proxy-mode', ['mode', asText]],
]);

export const PROXY_SUCCESSORS: readonly Record<'field' | 'kind' | 'path', string>[] = [...FIELDS].map(
  ([name, [path]]) => ({ field: `cluster.proxy.extraArgs.${name}`, kind: 'KubeProxyConfig', path: `config.${path}` }),
);

function proxyArguments({ node, plain }: FoundField): RuleOutcome {
  const carried = Object.entries(recordOf(plain)).flatMap(([name, value]) => {
    const [path, convert] = FIELDS.get(name) ?? [];
    // Skip deletions, which target another patch, and lists, which have no single value.
    if (convert === undefined || typeof value === 'object') return [];
    return [{ name, path: `config.${path}`, value: convert(String(value)) }];
  });
  const rest = withoutArguments(node, new Set(carried.map(({ name }) => name)));
  const fields = Object.fromEntries(carried.map(({ path, value }) => [path, value]));

  return { targets: [target('KubeProxyConfig', { ...fields, ...(rest === undefined ? {} : { extraArgs: rest }) })] };
}
