/** Changes of the network, which a node only tries at first. */
import { expect } from 'vitest';
import { SITE, type ClusterFile } from '../cluster/site.ts';
import { at, listAt, specOf } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';

/** Nothing has this address. */
const NOWHERE = '10.5.0.250';

export const networkKept: Scenario = {
  name: 'network-kept',
  title: 'a name server that answers can be removed and added, and every node keeps the change',
  on: { controlPlanes: 3 },
  async run(lab) {
    for (const nameservers of [SITE.nameservers.slice(1), SITE.nameservers]) {
      lab.edit((file) => (file.network['nameservers'] = nameservers));

      await lab.ichor('apply --yes');

      for (const node of lab.nodes) expect(await networkOf(lab, node)).toMatchObject({ nameservers });
    }
  },
};

export const deadResolver: Scenario = fallingBack(
  'dead-resolver',
  'name server',
  (file) => (file.network['nameservers'] = [NOWHERE]),
);

export const deadGateway: Scenario = fallingBack(
  'dead-gateway',
  'gateway',
  (file) => (file.network['gateway'] = NOWHERE),
);

const ROUTER = '10.5.0.2';
const PLATFORM_ROUTER = '10.5.0.3';

export const platformGateway: Scenario = {
  name: 'platform-gateway',
  title: "a new gateway is tried although the platform's route has the same metric, and kept only if it works",
  on: { controlPlanes: 1 },
  isRealOnly: true,
  async run(lab) {
    const good = lab.file;
    const apply = 'apply --yes --confirm interrupt:cp-1';
    const addresses = async (verb: string): Promise<void> => {
      for (const ip of [ROUTER, PLATFORM_ROUTER])
        await lab.real.output('ip', 'address', verb, `${ip}/24`, 'dev', 'bridge0');
    };

    // A container has no META, so the route is added from outside.
    const platformRoute = (verb: string) =>
      lab.real.inNetworkOf('cp-1', 'ip', 'route', verb, 'default', 'via', PLATFORM_ROUTER, 'metric', '1024');
    await addresses('add');
    platformRoute('append');

    lab.edit((file) => (file.network['gateway'] = NOWHERE));
    expect((await lab.ichor(apply, 3)).text).toContain(`the gateway ${NOWHERE} to answer`);

    lab.edit((file) => (file.network['gateway'] = ROUTER));
    expect((await lab.ichor(apply, 2)).text).toContain('with a lower route metric');

    platformRoute('delete');
    await expect
      .poll(() => lab.real.inNetworkOf('cp-1', 'ip', 'route'), { timeout: 120_000, interval: 1_000 })
      .toContain(`default via ${ROUTER} `);

    lab.write(good);
    await lab.ichor(apply);
    await addresses('delete');
  },
};

function fallingBack(name: string, subject: string, change: (file: ClusterFile) => unknown): Scenario {
  return {
    name,
    title: `a ${subject} that does not exist is tried on one node, which falls back`,
    on: { controlPlanes: 3 },
    async run(lab) {
      const good = lab.file;
      lab.edit(change);

      const { text, events } = await lab.ichor('apply --yes', 3);

      expect(text).toMatch(/step-failed: .*reverted to its previous network/);
      expect(events.filter(({ kind }) => kind === 'step-failed')).toHaveLength(1);

      for (const node of lab.nodes)
        expect(await networkOf(lab, node)).toEqual({
          nameservers: SITE.nameservers,
          gateways: new Set([SITE.gateway]),
        });

      await lab.revertTo(good);
    },
  };
}

async function networkOf(lab: Lab, node: string): Promise<object> {
  const resolvers = await specOf(lab, node, 'network/ResolverStatuses.net.talos.dev', 'resolvers');
  const routes = await lab.witness.resources(node, 'network', 'RouteStatuses.net.talos.dev');
  const defaults = routes.filter(({ spec }) => at(spec, 'dst') === '');

  return {
    nameservers: listAt(resolvers, 'dnsServers'),
    gateways: new Set(defaults.map(({ spec }) => at(spec, 'gateway'))),
  };
}
