import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { loadSound, SOUND } from '../../test/support/cluster-file.ts';
import { renderNode } from './render.ts';

const BUNDLE = parse(
  readFileSync(fileURLToPath(new URL('../../test/fixtures/secrets/a-contract-1.11.yaml', import.meta.url)), 'utf8'),
);
const IMAGE = { installer: 'factory.talos.dev/metal-installer/abc:v1.13.9', modules: [], sysctls: {} };
const MAC = 'mac: "00:23:24:00:00:11"';

async function render(talos: string, link: string): Promise<string> {
  const text = SOUND.replace('v1.13.9', talos).replace(MAC, `${MAC}, links: [{ ${link} }]`);
  const cluster = await loadSound(text);
  const node = cluster.nodes.find(({ name }) => name === 'w-1');
  if (node === undefined) throw new Error('no w-1');
  return renderNode({ cluster, node, bundle: BUNDLE, features: [], image: IMAGE }).config;
}

test.each(['v1.11.6', 'v1.13.9'])(
  'a link key that Talos %s does not know is reported at its position',
  async (talos) => {
    const line = SOUND.split('\n').findIndex((text) => text.includes(MAC)) + 1;

    await expect(
      render(talos, 'name: eno1, routes: [{ network: 10.9.0.0/16, gatway: 10.0.4.1 }]'),
    ).rejects.toMatchObject({
      message: `\`gatway\` of \`w-1\`: Talos ${talos} has no such key in this section`,
      hint: 'Did you mean gateway?',
      where: { line },
    });
    await expect(
      render(talos, 'name: bond1, bond: { links: [eno2] }, vlans: [{ vlanId: 7 },\n      { id: 18 }]'),
    ).rejects.toMatchObject({ hint: 'Write `vlanId`.', where: { line: line + 1, column: 13 } });
    await expect(render(talos, 'name: bond1, bond: { links: [eno2], mod: x }')).rejects.toMatchObject({
      where: { line },
    });
  },
);
