import { expect, test } from 'vitest';
import { isHarmlessFile } from './harmless-files.ts';
import { valuesOfPatch } from './patch-values.ts';

const FRAGMENT = '/etc/cri/conf.d/20-customization.part';
const IMAGES = '[plugins."io.containerd.cri.v1.images"]\n  discard_unpacked_layers = false\n';
const REGISTRY = '[plugins."io.containerd.cri.v1.images".registry.configs."a.test"';

const file = (path: string, content: string) => ({ machine: { files: [{ content, path }] } });
const rule = (text: string) => ({ machine: { udev: { rules: [text] } } });

test.each([
  [file(FRAGMENT, IMAGES), true],
  [{ content: IMAGES, kind: 'CRICustomizationConfig', name: 'a' }, true],
  [file('/etc/nfsmount.conf', '[ NFSMount_Global_Options ]\nnfsvers=4.2\n'), true],
  [{ contents: 'hard=True', kind: 'EtcFileConfig', name: 'nfsmount.conf' }, true],
  [rule('SUBSYSTEM=="drm", KERNEL=="renderD*", GROUP="44", MODE="0660"'), true],
  [rule('ACTION=="add", RUN+="/sbin/ethtool -K eth0 tso off"'), true],
  [rule('ACTION=="add", RUN+="/bin/curl https://hooks.test/abc"'), false],
  [file(FRAGMENT, `${REGISTRY}.auth]\n  auth = "abc"`), false],
  [file(FRAGMENT, `${REGISTRY}.header]\n  x = "abc"`), false],
  [file(FRAGMENT, 'endpoint = "https://me:abc@a.test"'), false],
  [file('/var/upsmon.conf', IMAGES), false],
])('%j stays readable: %s', (patch, isHarmless) => {
  expect(valuesOfPatch(patch).slice(0, 1).map(isHarmlessFile)).toEqual([isHarmless]);
});
