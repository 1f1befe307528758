import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { afterAll, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { TALOS_MINORS, type TalosMinor } from '../../src/catalog/versions.ts';
import { configOf } from '../../src/render/configured.ts';
import { renderNode, type RenderedNode } from '../../src/render/render.ts';
import type { NodeImage } from '../../src/render/settings/hardware.ts';
import type { Finding } from '../../src/spec/finding.ts';
import type { Cluster, NodeSpec } from '../../src/spec/model.ts';
import type { EffectiveLink } from '../../src/talos/effective/links.ts';
import { generateConfig } from '../../src/talos/generate/generate.ts';
import type { GenerateOptions } from '../../src/talos/generate/input.ts';
import type { SecretsBundle } from '../../src/talos/secrets-bundle.ts';
import { load } from '../support/cluster-file.ts';
import { openOracle, type OracleMode } from './oracle.ts';
import { clusterFile, VERSIONS } from './random-cluster.ts';
import { clusterName, endpoint, generateOptions } from './random-config.ts';
import { SCALE } from './scale.ts';
import { seenNetwork, type SeenLink, type SeenNetwork } from './rendered-network.ts';
import { summaryOfIchor } from './verdicts.ts';

const RUNS = 300 * SCALE;
/** `validate.test.ts` compares our own validation with Talos' at length; here only some cases are. */
const OURS_EVERY = 8;
const bundle: SecretsBundle = parse(
  readFileSync(new URL('../fixtures/secrets/b-contract-1.14.yaml', import.meta.url), 'utf8'),
);

const image: fc.Arbitrary<Omit<NodeImage, 'installer'>> = fc.record({
  modules: fc.constantFrom([], [{ name: 'nvidia' }, { name: 'zfs', parameters: ['zfs_arc_max=1', 'a=b c'] }]),
  sysctls: fc
    .constantFrom<Record<string, string>[]>([{}], [{ 'net.core.rmem_max': '1', 'vm.nr_hugepages': '512' }])
    .map(([one = {}]) => one),
});

/** Without options from which Talos' own generator makes a config that it refuses. */
function sensible(options: GenerateOptions, minor: TalosMinor): GenerateOptions {
  const { installExtraKernelArgs, persist: _persist, registryCACerts, kubeSpan, ...rest } = options;
  const kernelArgs = minor === '1.11' && installExtraKernelArgs !== undefined ? { installExtraKernelArgs } : {};
  const certificate = Buffer.from(bundle.certs.k8s.crt, 'base64').toString();
  const certificates = Object.fromEntries(Object.keys(registryCACerts ?? {}).map((host) => [host, certificate]));

  return {
    ...rest,
    installDisk: rest.installDisk || '/dev/sda',
    ...kernelArgs,
    ...(registryCACerts !== undefined && { registryCACerts: certificates }),
    ...(kubeSpan !== undefined && rest.discovery !== false && { kubeSpan }),
  };
}

interface Drawn {
  readonly cluster: Cluster | undefined;
  readonly findings: readonly Finding[];
}

/** A file that the lint refuses is not rendered. */
async function loaded(file: unknown): Promise<Drawn> {
  const { cluster, findings } = await load(JSON.stringify(file));
  const errors = findings.filter(({ severity }) => severity === 'error');
  return { cluster: errors.length > 0 ? undefined : cluster, findings: errors };
}

function rendered(cluster: Cluster, node: NodeSpec, parts: Omit<NodeImage, 'installer'>): RenderedNode {
  const installer = `factory.example/metal-installer/x:${node.talos}`;
  return renderNode({ cluster, node, bundle, image: { installer, ...parts }, features: [] });
}

function modeOf(node: NodeSpec): OracleMode {
  return node.platform === 'metal' ? 'metal-strict' : 'cloud';
}

function foretold(cluster: Cluster, node: NodeSpec): SeenNetwork {
  const { links = [], defaultDhcp = false } = configOf(cluster, node) ?? {};
  const seen = links.map((link): SeenLink => ({
    who: whoOf(link),
    dhcp: link.dhcp,
    addresses: link.addresses.toSorted(),
    vips: link.vips.toSorted(),
    routes: [...new Set(link.routes.map(({ network = 'default', gateway }) => `${network} via ${gateway}`))].toSorted(),
  }));

  return { links: seen, defaultDhcp };
}

/** DHCP on the physical link is the default while nothing ends it. */
function unsaid(told: SeenNetwork, seen: SeenNetwork): SeenNetwork {
  if (!told.defaultDhcp || seen.links.some(({ who }) => who === 'physical')) return told;
  const isDefault = ({ who, dhcp, addresses, vips }: SeenLink): boolean =>
    who === 'physical' && dhcp && addresses.length + vips.length === 0;
  return { ...told, links: told.links.filter((link) => !isDefault(link)) };
}

function whoOf({ selector, isVirtual }: EffectiveLink): string {
  switch (selector.kind) {
    case 'mac':
      return `mac ${selector.mac}`;
    case 'physical':
      return 'physical';
    case 'name': {
      const vlan = isVirtual ? /\.(\d+)$/.exec(selector.name)?.[1] : undefined;
      return vlan === undefined ? `name ${selector.name}` : `vlan ${vlan}`;
    }
    case 'selector':
      return 'selector';
  }
}

/** Beside "the physical link" another entry may mean the same one: only the machine knows which. */
function isGuess(seen: SeenNetwork): boolean {
  return seen.links.length > 1 && seen.links.some(({ who }) => who === 'physical');
}

/** Selectors in two languages are only compared by whether there is one; entries without settings (ports, bare links) do not count. */
function comparable({ links }: SeenNetwork): readonly SeenLink[] {
  return links
    .filter(({ dhcp, addresses, vips, routes }) => dhcp || addresses.length + vips.length + routes.length > 0)
    .map((link) => ({ ...link, who: link.who.replace(/^(expression|selector|physical).*/, 'found') }))
    .toSorted((one, other) => JSON.stringify(one).localeCompare(JSON.stringify(other)));
}

describe.each(TALOS_MINORS)('Talos %s', (minor) => {
  const oracle = openOracle(`oracle-${minor}`);
  afterAll(async () => oracle?.close());

  test(`${RUNS} random cluster files render to what Talos takes, and to the network that was foretold`, async () => {
    let files = 0;
    let configs = 0;
    const refused: Record<string, number> = {};
    await fc.assert(
      fc.property(clusterFile(minor), image, async (file, parts) => {
        const { cluster, findings } = await loaded(file);
        for (const { rule } of findings) refused[rule] = (refused[rule] ?? 0) + 1;
        if (cluster === undefined) return;

        files += 1;
        for (const node of cluster.nodes) {
          const made = rendered(cluster, node, parts);
          const mode = modeOf(node);
          configs += 1;

          if (configs % OURS_EVERY === 0) {
            const ours = summaryOfIchor(made.config, node.talos, mode);
            expect(ours.outcome, ours.said.join('\n')).toBe('taken');
          }

          const told = foretold(cluster, node);
          const seen = seenNetwork(made.documents);
          expect(told.defaultDhcp).toBe(seen.defaultDhcp);

          if (!isGuess(seen)) expect(comparable(unsaid(told, seen))).toEqual(comparable(seen));
          if (oracle === undefined) continue;

          const answer = await oracle.ask({ op: 'validate', config: made.config, modes: [mode] });
          expect(answer.error).toBeUndefined();
          expect(answer.verdicts?.[mode]?.panic).toBeUndefined();
          expect(answer.verdicts?.[mode]?.errors).toEqual([]);
        }
      }),
      { numRuns: RUNS },
    );

    // Files that the lint refuses were not compared: they must stay the exception.
    expect(files, JSON.stringify(refused)).toBeGreaterThan(RUNS * 0.7);
    expect(configs).toBeGreaterThan(RUNS);
  });

  test.skipIf(oracle === undefined)(`${RUNS} random generated configs pass Talos’ strict validation`, async () => {
    const [talos, kubernetes] = VERSIONS[minor];
    const input = fc.record({
      clusterName,
      endpoint,
      options: generateOptions.map((options) => sensible(options, minor)),
    });

    await fc.assert(
      fc.property(input, fc.boolean(), async (drawn, isAskedHere) => {
        const made = generateConfig({ ...drawn, bundle, talos, kubernetes });
        for (const config of [made.controlplane, made.worker]) {
          const answer = await oracle?.ask({ op: 'validate', config, modes: ['metal-strict'] });

          expect(answer?.error).toBeUndefined();
          expect(answer?.verdicts?.['metal-strict']?.errors).toEqual([]);
        }

        if (!isAskedHere) return;

        const ours = summaryOfIchor(made.worker, talos, 'metal-strict');
        expect(ours.outcome, ours.said.join('\n')).toBe('taken');
      }),
      { numRuns: RUNS },
    );
  });
});
