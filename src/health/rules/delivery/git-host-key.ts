import type { Rule } from '../../rule.ts';

export const gitHostKey: Rule = {
  id: 'git-host-key',
  component: 'workloads',
  title: "The SSH server's host key is not among the known hosts",
  why: 'The list lacks the host or the type of key that it offers, or the key has changed.',
  remedy:
    "Verify the server's fingerprints, and put each of its keys on its own line under `known_hosts` in Flux's Git Secret.",
  texts: { other: ['knownhosts: key mismatch'], assumed: ['knownhosts: key is unknown'] },
};
