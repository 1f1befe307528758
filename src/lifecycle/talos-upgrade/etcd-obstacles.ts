/** Finds settings that would keep etcd from starting after a version change. */
import { etcdProblems, etcdVersion, type EtcdSettings } from '../../catalog/etcd-arguments.ts';
import type { CatalogFinding } from '../../catalog/finding.ts';
import { isAtLeastMinor, minorOf } from '../../catalog/version.ts';
import { isVoter } from '../../observe/facts/node-state.ts';
import { nodeIn, valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { controlPlanes } from '../../spec/model.ts';
import { configValues } from '../../talos/config-values.ts';
import { effectiveConfig } from '../../talos/effective/effective-config.ts';
import { changesWithReboot } from '../config/index.ts';
import { configOf, type Draft } from '../core/step/draft.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';
import { takesRebootChanges } from './boot-settings.ts';
import { nameOfSpelling, isWithinSetting } from '../../talos/settings/setting.ts';
import { confirmFlag, consentHint } from '../core/consent/offer.ts';

export const ETCD_OBSTACLE = 'etcd-argument';

/** Checks the running config as well as the file's, since the node boots the new Talos with the config that it has. */
export function etcdObstacles(draft: Draft, observed: NodeObservation, talos: string): readonly CatalogFinding[] {
  const { node, facts } = observed;
  const running = valueOf(facts.configKinds)?.etcd;
  const runs = valueOf(facts.talos);
  if (running === undefined || runs === undefined) return [];

  const due = changesWithReboot(observed);
  const changed = (field: string): boolean =>
    due.some((one) => isWithinSetting(nameOfSpelling(`cluster.etcd.${field}`), one));
  const wanted = effectiveConfig(configValues(configOf(draft, node)) ?? []).etcd;
  const afterChanges: EtcdSettings = {
    args: [
      ...running.args.filter((name) => !changed(`extraArgs.${name}`)),
      ...wanted.args.filter((name) => changed(`extraArgs.${name}`)),
    ],
    image: changed('image') ? wanted.image : running.image,
  };

  // Ignore problems that also apply to the current version, since etcd starts despite them.
  const known = new Set(etcdProblems(running, runs).map(({ text }) => text));
  const problemsOf = (settings: EtcdSettings): readonly string[] =>
    etcdProblems(settings, talos).flatMap(({ text, isCertain }) => (isCertain && !known.has(text) ? text : []));
  const now = problemsOf(running);
  const afterwards = problemsOf(afterChanges);
  if (now.length + afterwards.length === 0) return [];

  const isChanged = takesRebootChanges(draft, observed);
  const advice =
    afterwards.length === 0
      ? consentHint`${confirmFlag([`reboot:${node}`])} changes its config with the same reboot.`
      : {
          hint: 'Correct that setting before you change `talos:`. If it was never in the file, `ichor apply --prune` removes it.',
        };

  return (isChanged ? afterwards : now).map((text) => ({
    severity: 'error',
    rule: ETCD_OBSTACLE,
    message: `on Talos ${talos} its etcd would not start with ${text}`,
    ...advice,
  }));
}

/** etcd rejects a new member whose minor version is older than that of every existing member. */
export function olderMemberFindings(draft: Draft): readonly Finding[] {
  const { cluster, observation } = draft.input;
  const planes = controlPlanes(cluster).map((node) => ({ node, seen: nodeIn(observation, node.name) }));
  const running = planes.flatMap(({ seen }) => {
    // Skip only blank machines: an unreachable control plane may be the oldest member.
    if (seen?.reached.kind === 'maintenance') return [];
    const talos = seen && isVoter(seen) ? valueOf(seen.facts.talos) : undefined;
    return [seen && talos && etcdVersion(talos, valueOf(seen.facts.configKinds)?.etcd?.image)];
  });
  if (running.length === 0) return [];

  return planes.flatMap(({ node, seen }) => {
    if (seen?.reached.kind !== 'maintenance') return [];

    const own = etcdVersion(node.talos, effectiveConfig(configValues(configOf(draft, node.name)) ?? []).etcd.image);
    if (own === undefined || !running.every((other) => other && !isAtLeastMinor(own, minorOf(other)))) return [];

    return findingAboutNode(node, {
      ...byRule('etcd-too-old'),
      message: `${node.name} would get etcd ${minorOf(own)} with Talos ${node.talos}, which cannot join the newer etcd of the other control planes`,
      hint: 'Give this node the Talos version that the other control planes run.',
    });
  });
}
