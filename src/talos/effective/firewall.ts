/** The ingress firewall of a config: `NetworkDefaultActionConfig` and all `NetworkRuleConfig`s. */
import type { ConfigDocuments } from './documents.ts';
import { listAt, textAt } from './accessors.ts';

export interface EffectiveFirewall {
  /** Traffic that matches no rule is dropped. */
  readonly blocks: boolean;
  readonly rules: readonly FirewallRule[];
}

export interface FirewallRule {
  readonly name: string;
  readonly protocol: string;
  readonly ports: readonly (readonly [low: number, high: number])[];
  readonly sources: readonly { readonly subnet: string; readonly except: string | undefined }[];
}

export function effectiveFirewall({ one, all }: ConfigDocuments): EffectiveFirewall {
  return {
    blocks: textAt(one('NetworkDefaultActionConfig'), 'ingress') === 'block',
    rules: all('NetworkRuleConfig').map((rule) => ({
      name: textAt(rule, 'name') ?? '',
      protocol: textAt(rule, 'portSelector', 'protocol') ?? '',
      ports: listAt(rule, 'portSelector', 'ports').map((port) => {
        const [low = 0, high = low] = String(port).split('-').map(Number);
        return [low, high];
      }),
      sources: listAt(rule, 'ingress').map((source) => ({
        subnet: textAt(source, 'subnet') ?? '',
        except: textAt(source, 'except'),
      })),
    })),
  };
}
