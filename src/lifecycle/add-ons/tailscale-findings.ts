/** Says which edits Tailscale will not take or has not taken, and how to make them. */
import { groupBy } from '../../base/node-names.ts';
import { LOGIN_FLAGS, type TailscaleEdit } from '../../catalog/features/tailscale-edits.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { hasTailscale } from '../../observe/machine-config/tailscale-state.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { nodesText } from '../core/plan/pending-text.ts';
import type { Draft } from '../core/step/draft.ts';
import { isPlannedChange } from '../core/step/step-kind.ts';
import { TAILSCALE_SERVICE } from '../../talos/settings/rows/host.ts';

const KEY_OF_FLAG: Readonly<Record<string, string>> = {
  '--login-server': 'loginServer',
  '--advertise-tags': 'tags',
  '--accept-routes': 'acceptRoutes',
};

interface NodeEdit {
  readonly node: string;
  readonly edit: TailscaleEdit;
  readonly isFeature: boolean;
  /** An earlier run has sent the edit. */
  readonly isPast: boolean;
}

export function tailscaleFindings(draft: Draft): readonly Finding[] {
  const edits = draft.input.observation.nodes.flatMap((seen) => editOn(seen, draft) ?? []);
  const groups = groupBy(edits, ({ edit, isFeature, isPast }) => JSON.stringify([edit, isFeature, isPast]));

  return [...groups.values()].flatMap((alike) => findingsOf(alike[0], nodesText(alike.map(({ node }) => node))));
}

function editOn({ node, facts }: NodeObservation, draft: Draft): NodeEdit | undefined {
  const { cluster, rendered } = draft.input;
  const { tailscale: edit, differences = [] } = valueOf(facts.config) ?? {};
  const isFeature = cluster.features.some(({ name, nodes }) => name === 'tailscale' && nodes.includes(node));

  const isSent = differences.some((one) => TAILSCALE_SERVICE.has(one) && isPlannedChange(draft, node, one));
  if (isSent) return edit && { node, edit, isFeature, isPast: false };

  const ignored = Object.keys(valueOf(facts.kubernetesNode)?.tailscaleKept ?? {});
  if (ignored.length === 0 || !hasTailscale(rendered.get(node)?.config ?? '')) return undefined;

  return { node, edit: { ignored, refused: [], hasUnusedKey: false }, isFeature, isPast: true };
}

function findingsOf({ edit, isFeature, isPast }: NodeEdit, nodes: string): Finding[] {
  const { ignored, refused, hasUnusedKey } = edit;
  const names = (flags: readonly string[]): string =>
    flags.map((flag) => `\`${(isFeature ? KEY_OF_FLAG[flag] : undefined) ?? flag}\``).join(', ');
  const adding = (...flags: readonly string[]): string =>
    isFeature ? `\`${flags.join(', ')}\` to \`extraArgs\`` : `\`${flags.join(' ')}\` to TS_EXTRA_ARGS`;
  const forOneRun = `For one \`ichor apply\`, set ${isFeature ? '`authOnce: false`' : 'TS_AUTH_ONCE=false'} and add`;
  const withoutKey = isFeature ? '`environment: { TS_AUTHKEY: "" }`' : 'no TS_AUTHKEY';
  const findings: Finding[] = [];

  if (ignored.length > 0)
    findings.push({
      ...byRule('ts-edit-ignored'),
      message: isPast
        ? `Tailscale on ${nodes} has ignored the change of ${names(ignored)}, and keeps what it had at its login`
        : `Tailscale on ${nodes} will ignore the change of ${names(ignored)}, and keep what it had at its login`,
      hint: ignored.some((flag) => LOGIN_FLAGS.includes(flag))
        ? `${forOneRun} ${adding('--reset', '--force-reauth')}. That logs in once more, so the auth key must be valid. Then remove these settings, and apply again.`
        : `${forOneRun} ${adding('--reset')}, with ${withoutKey}, so that the node does not log in again. Then remove these settings, and apply again.`,
    });

  if (refused.length > 0)
    findings.push({
      ...byRule('ts-edit-refused'),
      message: `Tailscale on ${nodes} will not start after the change of ${names(refused)}: \`tailscale up\` refuses it`,
      hint: `Add ${refused.includes('--login-server') ? adding('--reset', '--force-reauth') : adding('--reset')} for this run.`,
    });

  if (hasUnusedKey && ignored.length === 0)
    findings.push({
      ...byRule('ts-key-unused'),
      message: `Tailscale on ${nodes} stays logged in, and uses the new auth key only if it has to log in again`,
    });

  return findings;
}
