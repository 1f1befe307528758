import type { Rule } from '../../rule.ts';
import { inLogs } from '../../search.ts';
import { thenApply } from '../../remedy.ts';
import { THE_FILE } from '../../file-terms.ts';

export const nameNotInCertificate: Rule = {
  id: 'name-not-in-certificate',
  component: 'endpoint',
  reads: ['logs'],
  title: "The API's certificate lacks the name that the client connects to",
  why: "The name or address was added after the certificate's SANs were configured.",
  settings: ['cluster.apiServer.certSANs', 'KubeAPIServerConfig.certExtraSANs'],
  remedy: [`Add the name to \`certSANs\` in ${THE_FILE}`, thenApply(), '. No reboot is needed.'],
  texts: { talos: ['certificate is valid for …, not'] },
  find: inLogs('kubelet', 'controller-runtime'),
};
