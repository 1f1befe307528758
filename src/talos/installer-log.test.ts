import { expect, it } from 'vitest';
import { lastUpgradeIn, parseInstallerEvent } from './installer-log.ts';

it.each([
  [
    'performing upgrade via "factory.talos.dev/metal-installer/a:v1.13.9"',
    'factory.talos.dev/metal-installer/a:v1.13.9',
  ],
  ['performing staged upgrade via "x:v1"', 'x:v1'],
  ['starting upgrade: installer_image=x:v1, disk=/dev/sda', 'x:v1'],
  [
    'INFO upgrade via LifecycleService started {"component": "machined", "service": "lifecycle", "installer_image": "x:v1", "disk": "/dev/sda"}',
    'x:v1',
  ],
  ['INFO starting upgrade {"component": "machined", "installer_image": "x:v1", "disk": "/dev/sda"}', 'x:v1'],
])("the installer image is parsed from machined's log: %s", (line, installer) => {
  expect(parseInstallerEvent(`2026/01/01 00:00:00 [talos] ${line}`)).toEqual({ kind: 'writing', installer });
});

it.each([
  ['upgrade successful', 'written'],
  ['staged upgrade successful', 'written'],
  ['upgrade completed successfully: exit_code=0', 'written'],
  ['upgrade failed: exit_code=1', 'failed'],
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
  ['upgrade failed: exit_code=1', 'failed'],
  ['WARN upgrade failed {"component": "machined", "exit_code": 1}', 'failed'],
  ['stream rpc error: code = Internal desc = upgrade failed: failed to create task: context canceled', 'not-started'],
  ['INFO upgrade via LifecycleService succeeded {"component": "machined", "service": "lifecycle"}', 'written'],
  ['INFO install via LifecycleService succeeded {"component": "machined", "service": "lifecycle"}', undefined],
  ['ERROR upgrade via LifecycleService failed {"component": "machined", "exit_code": 7}', 'failed'],
  ['ERROR upgrade via LifecycleService failed {"error": "upgrade failed: failed to send exit code: EOF"}', 'ended'],
  ['stream rpc error: code = Internal desc = upgrade failed: failed to send exit code: EOF', undefined],
  ['stream rpc error: code = Internal desc = upgrade failed: failed to wait for task: EOF', undefined],
])("the installer's result is parsed from LifecycleService's log: %s", (line, kind) => {
  expect(parseInstallerEvent(line)?.kind).toBe(kind);
});

const LINES = {
  old: 'validating "x:v1"',
  new: 'starting upgrade: installer_image=x:v1, disk=/dev/sda',
  menu: 'INFO upgrade progress {"message": "writing /boot/grub/grub.cfg to disk"}',
  done: 'upgrade completed successfully: exit_code=0',
  failed: 'upgrade failed: exit_code=1',
  ready: 'removing fallback entry {"component": "controller-runtime"}',
  rollback: 'rollback via API received',
};

it.each<[(keyof typeof LINES)[], boolean, boolean]>([
  [['old'], false, false],
  [['old', 'ready'], true, false],
  [['old', 'ready', 'rollback'], true, true],
  [['old', 'ready', 'rollback', 'rollback'], true, false],
  [['old', 'ready', 'rollback', 'new'], false, false],
  [['new', 'menu', 'done'], false, false],
  [['new', 'failed'], false, false],
  [['new', 'menu', 'failed'], true, false],
])('the stored log %j shows the default: %s, and a switch back: %s', (names, isDefault, isSwitchedBack) => {
  expect(lastUpgradeIn(names.map((name) => LINES[name]))).toEqual({ installer: 'x:v1', isDefault, isSwitchedBack });
});
