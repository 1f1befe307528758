import { defineRule } from '../../rule.ts';
import { onAnyNode, failedPulls, possibleCausesOfDial } from '../../search.ts';
import { thenApply } from '../../remedy.ts';
import { ifQuoted, MIRRORS, HOST_ENTRIES, IMAGES, WORKLOAD_OBJECTS } from '../settings.ts';
import { THE_FILE } from '../../file-terms.ts';

export const registryUnreachable = defineRule({
  id: 'registry-unreachable',
  component: 'images',
  follows: ['link', 'gateway', 'dns'],
  reads: ['symptoms'],
  uses: ['pods'],
  title: 'The registry or its mirror is unreachable',
  why: 'The registry is down, a firewall blocks this node, or the configured address or port is wrong. With `skipFallback` the node does not try the original registry.',
  settings: [...MIRRORS, ...ifQuoted(...HOST_ENTRIES), ...IMAGES],
  objects: { kinds: WORKLOAD_OBJECTS },
  remedy: [
    `Bring the registry back, open the firewall, or correct the mirror in ${THE_FILE}`,
    thenApply(' and run '),
    '.',
  ],
  texts: { other: ['failed to do request … dial tcp', 'failed to do request … i/o timeout'] },
  find: onAnyNode((node, evidence, matches) => {
    const pulls = failedPulls(node, evidence, matches, 1);
    const failed = pulls.evidence;
    const mirrors = node.config?.mirrors ?? [];
    const tried = mirrors.filter((url) =>
      failed.some((line) => line.includes(url.replace(/^\w+:\/\/([^/]*).*/, '$1'))),
    );

    return (
      failed.length > 0 && {
        ...pulls,
        follows: possibleCausesOfDial(failed.join(' ')),
        evidence: [...failed, ...(tried.length > 0 ? tried : mirrors).map((url) => `mirror in the config: ${url}`)],
      }
    );
  }),
});
