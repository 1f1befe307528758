/** Says which edits of a plan Tailscale will not take, and how to make them. */
import { groupBy } from '../../base/node-names.ts';
import { LOGIN_FLAGS, type TailscaleEdit } from '../../catalog/features/tailscale-edits.ts';
import { valueOf } from '../../observe/facts/observation.ts';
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

export function tailscaleFindings(draft: Draft): readonly Finding[] {
  const { cluster, observation } = draft.input;
  const edits = observation.nodes.flatMap(({ node, facts }) => {
    const { tailscale: edit, differences = [] } = valueOf(facts.config) ?? {};
    const isSent = differences.some((one) => TAILSCALE_SERVICE.has(one) && isPlannedChange(draft, node, one));
    const isFeature = cluster.features.some(({ name, nodes }) => name === 'tailscale' && nodes.includes(node));
    return edit !== undefined && isSent ? { node, edit, isFeature } : [];
  });
  return [...groupBy(edits, ({ edit, isFeature }) => JSON.stringify([edit, isFeature])).values()].flatMap((alike) =>
    findingsOf(alike[0].edit, nodesText(alike.map(({ node }) => node)), alike[0].isFeature),
  );
}

function findingsOf({ ignored, refused, hasUnusedKey }: TailscaleEdit, nodes: string, isFeature: boolean): Finding[] {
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
      message: `Tailscale on ${nodes} will ignore the change of ${names(ignored)}, and keep what it had at its login`,
      hint: ignored.some((flag) => LOGIN_FLAGS.includes(flag))
        ? `${forOneRun} ${adding('--reset', '--force-reauth')}. That logs in once more, so the auth key must be valid. Then take these back, and apply again.`
        : `${forOneRun} ${adding('--reset')}, with ${withoutKey}, so that the node does not log in again. Then take these back, and apply again.`,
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
