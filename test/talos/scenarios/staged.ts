/** Configs that are staged for a node's next boot. */
import { expect } from 'vitest';
import { withStagedMark } from '../../../src/observe/machine-config/staged-mark.ts';
import type { Scenario } from '../lab/scenario.ts';
import { talosctl } from './doctor.ts';

const sysctls = (value: string) => ({ machine: { sysctls: { 'net.core.somaxconn': value } } });

export const stagedConfig: Scenario = {
  name: 'staged-config',
  title: "a config that somebody else has staged stays until a run prunes, and Ichor's own is withdrawn",
  on: {},
  isRealOnly: true,
  async run(lab) {
    const base = lab.file;
    const node = lab.nodes.at(-1) ?? '';
    const config = (id: string) => talosctl(lab, node, 'get', 'machineconfig', id, '--output=jsonpath={.spec}');
    lab.edit((file) => file.patches.push(sysctls('1024')));
    await lab.ichor('apply --yes');

    await talosctl(lab, node, 'patch', 'machineconfig', '--mode=staged', `--patch=${JSON.stringify(sysctls('4096'))}`);
    expect((await lab.ichor('apply --yes')).text).toContain('stored for its next boot that the file does not ask for');
    expect(await config('persistent')).toContain('somaxconn: "4096"');

    await lab.ichor('apply --yes --prune');
    expect(await config('persistent')).toContain('somaxconn: "1024"');

    // As a killed run leaves it. talosctl prints one more line end than the config has.
    const running = (await config('v1alpha1')).replace(/\n+$/, '\n');
    lab.writeFile('own.yaml', withStagedMark(running.replace('somaxconn: "1024"', 'somaxconn: "2048"'), running));
    await talosctl(lab, node, 'apply-config', '--mode=staged', '--file=own.yaml');
    expect((await lab.ichor('apply --yes')).text).toMatch(/plan: .*unstage-config/);
    expect(await config('persistent')).toContain('somaxconn: "1024"');

    lab.write(base);
    await lab.ichor('apply --yes');
  },
};
