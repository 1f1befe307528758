import type { Rule } from '../../rule.ts';

export const fluxCannotDecrypt: Rule = {
  id: 'flux-cannot-decrypt',
  component: 'workloads',
  title: 'Flux has no key to decrypt a SOPS file',
  why: "The file was encrypted for other recipients, or the Kustomization's decryption Secret lacks the key. An age key's name there must end in `.agekey`.",
  remedy: "Check that Secret. Add Flux's public key to `.sops.yaml`, run `sops updatekeys` on the file, and push.",
  texts: { assumed: ['cannot get sops data key'] },
};
