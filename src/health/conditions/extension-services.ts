/**
 * Every extension service runs. A common mistake is an extension without its config document: the service waits, and the node never finishes
 * booting.
 */
import { findExtension } from '../../catalog/extensions/extensions.ts';
import { servicesOfExtension } from '../../catalog/probes/derived.ts';
import type { ServiceInfo } from '../../talos-api/port.ts';
import type { HealthCheck } from '../check.ts';
import { askEach } from '../every-node.ts';
import { combineNodeAnswers } from '../combined-verdict.ts';
import type { NodeReaders } from '../probes/node-readers.ts';

export function extensionServices(nodes: NodeReaders): HealthCheck {
  return {
    name: 'extension-services',
    title: 'extension services are running',
    stage: 'parts',
    async check(input) {
      const answers = await askEach(input, input.nodes, async (node) => {
        const reader = nodes.readerOf(node);
        const [services, { extensions }] = await Promise.all([reader.services(), reader.image()]);
        const owners = ownersOf(
          extensions.map(({ name }) => name),
          node.spec.talos,
        );
        const problems = services
          .filter(({ id, state }) => id.startsWith('ext-') && state !== 'Running' && state !== 'Finished')
          .map((service) => problemOf(service, owners.get(service.id)));

        return problems.length === 0 ? undefined : problems.join('; ');
      });
      return combineNodeAnswers(answers);
    },
  };
}

function ownersOf(extensions: readonly string[], talos: string): ReadonlyMap<string, string> {
  return new Map(extensions.flatMap((name) => servicesOfExtension(name, talos).map((id) => [id, name] as const)));
}

/** Explains why an extension service is not running. Its state message says what it is waiting for. */
function problemOf({ id, state, message }: ServiceInfo, owner: string | undefined): string {
  const name = owner ?? id.replace(/^ext-/, '');
  if (/extension service config|\bconfiguration\b/.test(message)) {
    const lookup = owner === undefined ? undefined : findExtension(owner, '99.0');
    const config = lookup === undefined || lookup.kind === 'unknown' ? undefined : lookup.extension.config;
    const document = config?.document ?? name;
    return `extension ${name} is installed but not configured. The boot cannot finish without the ExtensionServiceConfig ${document}`;
  }

  if (message.includes('org.qemu.guest_agent'))
    return `extension ${name} is installed, but the VM has no guest agent device. Enable the guest agent in the VM settings`;

  return `${id} is ${state}: ${message}`;
}
