import { expect, it } from 'vitest';
import { parseInstallerEvent } from './installer-log.ts';

it.each([
  [
    'performing upgrade via "factory.talos.dev/metal-installer/a:v1.13.9"',
    'factory.talos.dev/metal-installer/a:v1.13.9',
  ],
  ['performing staged upgrade via "x:v1"', 'x:v1'],
  ['starting upgrade: installer_image=x:v1, disk=/dev/sda', 'x:v1'],
  ['INFO starting upgrade {"component": "machined", "installer_image": "x:v1", "disk": "/dev/sda"}', 'x:v1'],
])("the installer image is parsed from machined's log: %s", (line, installer) => {
  expect(parseInstallerEvent(`2026/01/01 00:00:00 [talos] ${line}`)).toEqual({ kind: 'writing', installer });
});

it.each([
  ['upgrade successful', 'written'],
  ['staged upgrade successful', 'written'],
  ['upgrade completed successfully: exit_code=0', 'written'],
  ['upgrade failed: exit_code=1', undefined],
  ['prepared kexec environment kernel="/boot/A/vmlinuz"', 'kexec'],
  ['rollback via API received', 'reverted'],
  ['reverting failed upgrade, switching to "A"', 'reverted'],
  ['upgrade request received: staged false', undefined],
])("the outcome of an upgrade is parsed from machined's log: %s", (line, kind) => {
  expect(parseInstallerEvent(line)?.kind).toBe(kind);
});

it.each([
  ['upgrade completed successfully: exit_code=0', 'written'],
  ['INFO upgrade completed {"component": "machined", "exit_code": 0}', 'written'],
  ['upgrade failed: exit_code=1', undefined],
  ['WARN upgrade failed {"component": "machined", "exit_code": 1}', undefined],
  ['stream rpc error: code = Internal desc = upgrade failed: failed to create task: context canceled', 'not-started'],
  ['stream rpc error: code = Internal desc = upgrade failed: failed to wait for task: EOF', undefined],
])("the installer's result is parsed from LifecycleService's log: %s", (line, kind) => {
  expect(parseInstallerEvent(line)?.kind).toBe(kind);
});
