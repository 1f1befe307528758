/** Only real machines get the values of variables: a simulation uses samples. */
import { expect } from 'vitest';
import { at, nodeObject } from '../lab/facts.ts';
import type { Scenario } from '../lab/scenario.ts';

export const secretVariables: Scenario = {
  name: 'secret-variables',
  title: 'a secret variable is set, changed and removed, and no output shows it',
  on: {},
  isRealOnly: true,
  async run(lab) {
    const base = lab.file;
    const variables = { DOMAIN: { file: 'domain.txt' } };
    const outputs: string[] = [];
    const type = async (words: string, code = 0) => outputs.push(JSON.stringify(await lab.ichor(words, code)));
    lab.edit((file) => {
      file['variables'] = variables;
      file.patches.push({ machine: { nodeLabels: { 'example.org/site': 'talos.${DOMAIN}' } } });
      // Running pods keep their search domains, so this edit is recorded on the Node.
      Object.assign(file.nodes['w-1'] ?? {}, { patches: [{ machine: { network: { searchDomains: ['${DOMAIN}'] } } }] });
    });

    for (const [value, flags] of [
      ['canary1.example', '--plan plan.json --output text'],
      ['canary2.example', '--yes'],
    ] as const) {
      lab.writeFile('domain.txt', value);
      await type('plan --out plan.json', 2);
      await type(`apply ${flags}`);
      outputs.push(lab.readFile('plan.json'));

      for (const node of lab.nodes)
        expect(at(await nodeObject(lab, node), 'metadata', 'labels', 'example.org/site')).toBe(`talos.${value}`);

      const aftereffects = at(await nodeObject(lab, 'w-1'), 'metadata', 'annotations', 'ichor.dev/aftereffects');
      expect(aftereffects).toContain('search domains');
      outputs.push(String(aftereffects));
    }

    await type('status --out seen.json');
    await type('plan --offline --observation seen.json');

    lab.writeFile('domain.txt', 'canary3.example');
    await type('doctor --report report.json');
    outputs.push(lab.readFile('report.json'));

    lab.write(base);
    await type('apply --yes');

    const all = [...outputs, lab.readFile('seen.json')].join('\n');
    expect(all).toContain('talos.<redacted>');
    expect(all.match(/.{0,200}canary\d.{0,50}/g)).toBeNull();
  },
};
