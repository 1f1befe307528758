import type { Rule } from '../../rule.ts';
import { lastQuotedLines, onAnyNode } from '../../search.ts';
import { conditional, thenApply } from '../../remedy.ts';

export const installFails: Rule = {
  id: 'install-fails',
  component: 'install',
  follows: ['link', 'gateway', 'dns', 'time', 'images'],
  reads: ['observation'],
  quotesLogs: true,
  title: 'The install has failed',
  why: "The installer's last line gives the reason. Old LVM or RAID members keep a disk busy.",
  settings: [],
  remedy: [
    'Fix the error that the installer reports',
    thenApply(),
    ' again. ',
    conditional('talosctl wipe disk DISK --insecure -n ADDRESS'),
    ' removes old signatures.',
  ],
  texts: { other: ['is not empty, skipping install', 'failed to lock blockdevice'] },
  find: onAnyNode(({ facts }) => ({ evidence: lastQuotedLines([facts.install?.failure ?? []].flat()) })),
};
