/**
 * A default route from META, a cloud-init drive or `ip=` has the same metric as a route from the config. The kernel then rejects the config's
 * new gateway, so a trial must give that gateway a lower metric.
 */
import { isIP } from 'node:net';
import { isMap, isScalar, isSeq, parseAllDocuments, visit } from 'yaml';
import { canonicalIp } from '../../spec/ip.ts';
import { readAll } from '../../talos-api/resources/kind.ts';
import type { ActiveAndStoredConfigs } from '../../talos-api/resources/machine-config.ts';
import { routeKind } from '../../talos-api/resources/network.ts';
import { gatewaysAndResolvers } from '../../observe/probes/network-tests.ts';
import type { OpenNode } from '../core/step/change-node.ts';

const DEFAULT_METRIC = 1024;

/** Returns the tried config with a lower metric for each new gateway that a platform route blocks; undefined if none is blocked. */
export async function withGatewaysPreferred(
  { session, options }: OpenNode,
  { active, persistent = active }: ActiveAndStoredConfigs,
): Promise<string | undefined> {
  const [before = [], wanted = []] = [persistent, active].map(({ text }) =>
    gatewaysAndResolvers(text).gateways.map(canonicalIp),
  );
  const added = wanted.filter((gateway) => !before.includes(gateway));
  if (added.length === 0) return undefined;

  const foreign = (await readAll(session, routeKind, options)).filter(
    ({ destination, gateway, metric }) => destination === '' && metric === DEFAULT_METRIC && !wanted.includes(gateway),
  );
  const shadowed = added.filter((one) => foreign.some(({ gateway }) => isIP(gateway) === isIP(one)));

  return shadowed.length === 0 ? undefined : withBetterMetric(active.text, shadowed);
}

/** Edits the `routes` lists, which both config formats use. Returns undefined if no matching route has the default metric. */
function withBetterMetric(config: string, gateways: readonly string[]): string | undefined {
  // This schema keeps every value as it is written.
  const documents = parseAllDocuments(config, { schema: 'failsafe' });
  let changes = 0;

  for (const document of documents)
    visit(document, {
      Pair(_, { key, value }) {
        if (!isScalar(key) || key.value !== 'routes' || !isSeq(value)) return;
        for (const route of value.items.filter((item) => isMap(item))) {
          const gateway = route.get('gateway');
          if (typeof gateway !== 'string' || !gateways.includes(canonicalIp(gateway))) continue;
          if ((Number(route.get('metric')) || DEFAULT_METRIC) !== DEFAULT_METRIC) continue;
          route.set('metric', String(DEFAULT_METRIC - 1));
          changes += 1;
        }
      },
    });

  return changes === 0 ? undefined : documents.map((document) => document.toString({ lineWidth: 0 })).join('');
}
