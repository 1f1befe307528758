import { describe, expect, it } from 'vitest';
import { renderGoTemplate } from './template.ts';

const config = {
  machine: {
    install: { image: 'factory.talos.dev/metal-installer-secureboot/abc:v1.13.9' },
    network: { hostname: 'cp-1.home' },
  },
};
const IMAGE = '.MachineConfig.MachineInstall.InstallImage';

describe('Go templates in talhelper files', () => {
  it.each([
    [`{{ ${IMAGE} }}`, config.machine.install.image],
    [`{{ ${IMAGE} | contains "installer-secureboot" }}`, 'true'],
    [`{{ ${IMAGE} |\n  contains "nocloud" }}`, 'false'],
    [`{{ if hasSuffix "v1.13.9" ${IMAGE} }}new{{ else }}old{{ end }}`, 'new'],
    [`{{ if eq ${IMAGE} "x" }}a{{ else if contains "metal" ${IMAGE} }}b{{ else }}c{{ end }}`, 'b'],
    [`{{ (splitList "." .MachineConfig.MachineNetwork.NetworkHostname) | first | upper }}`, 'CP-1'],
    [`a {{- /* nothing */ -}} b`, 'ab'],
    ['{{ .MachineConfig.MachineNetwork.NetworkHostname | replace "." "-" }}', 'cp-1-home'],
  ])('%s', (template, text) => {
    expect(renderGoTemplate(template, config, 'nodeLabels')).toBe(text);
  });

  it('a template that cannot be evaluated is an error that names the cause', () => {
    expect(() => renderGoTemplate('{{ now | date "2006" }}', config, 'nodeLabels')).toThrow('{{ now | date "2006" }}');
    expect(() => renderGoTemplate('{{ if true }}x', config, 'nodeLabels')).toThrow('without end');
  });
});
