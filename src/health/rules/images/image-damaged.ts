import type { Rule } from '../../rule.ts';
import { conditional } from '../../remedy.ts';

export const imageDamaged: Rule = {
  id: 'image-damaged',
  component: 'images',
  title: "The node's copy of an image is damaged, or is for another CPU architecture",
  why: 'A power cut or a full disk can leave empty files in an unpacked image, and a reboot does not replace them. If the image has never run on such a machine, suspect its architecture, or a script without a `#!` line.',
  remedy: [
    'If the image runs on similar nodes, pull it again. From Talos 1.13 on, run ',
    conditional('ichor talosctl NODE -- image remove IMAGE'),
    ' (with `--namespace system` for the kubelet and etcd), then ',
    conditional('ichor reboot NODE'),
    '. The last resort is ',
    conditional('ichor reset NODE EPHEMERAL'),
    ", which also erases the node's pod data and its copy of etcd.",
  ],
  texts: { assumed: ['exec format error'] },
};
