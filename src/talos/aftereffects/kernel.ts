/**
 * Says what the kernel and the kubelet keep of a sysctl or sysfs value. When the setting goes, Talos writes back the
 * text that it first read from the file, and retries for ever if the kernel refuses it (siderolabs/talos v1.14.1
 * runtime/kernel_param_spec.go).
 */
import type { Consequence, Transition } from './aftereffect.ts';

/** The kubelet counts huge pages only when it starts. */
const HUGE_PAGES = /[./]nr_hugepages(_mempolicy)?$/;
/**
 * The kernel gives these defaults to links that are created later. An IPv4 default also reaches an existing link, but only until that has
 * an address.
 */
const FOR_NEW_LINKS = /^net\.(core\.default_qdisc$|ipv[46]\.conf\.default\.(?!forwarding|disable_ipv6))/;
/** The kernel reports 0 for these parameters while the matching ratio is in effect, and refuses 0 as a value. */
const RATIOS: Readonly<Record<string, string>> = {
  'vm.dirty_bytes': 'vm.dirty_ratio',
  'vm.dirty_background_bytes': 'vm.dirty_background_ratio',
};
/** Once a parameter has one of these values, only a reboot can change it again. */
const FINAL_VALUES: Readonly<Record<string, string>> = {
  'kernel.kexec_load_disabled': '1',
  'kernel.modules_disabled': '1',
  'kernel.yama.ptrace_scope': '3',
};

export function kernelConsequences({ key, from, to, original }: Transition): readonly Consequence[] {
  const name = key.replace(/^(proc\.)?sys\./, '');
  if (HUGE_PAGES.test(name)) return [{ kind: 'restart-kubelet', text: name }];
  if (FOR_NEW_LINKS.test(name)) return [{ kind: 'stays', text: `existing links keep their old ${name}` }];
  if (to !== undefined || original === undefined || original === from) return [];

  const text = `Talos keeps failing to restore ${name}, which stays ${from}`;
  // A file with choices reads as `always [madvise] never`.
  const choice = /\[([^\]\s]+)]/.exec(original)?.[1];
  if (choice !== undefined && choice === from)
    return [{ kind: 'stays', text: `Talos keeps failing to restore ${name}, which has its old value already` }];
  if (choice !== undefined)
    return [
      {
        kind: 'stays',
        text,
        instead: `To end that now, write \`${name}: ${choice}\`, and keep that until the next reboot.`,
      },
    ];

  const ratio = original === '0' ? RATIOS[name] : undefined;
  if (ratio !== undefined) return [{ kind: 'stays', text, instead: `To change the limit now, write \`${ratio}\`.` }];

  return FINAL_VALUES[name] === from ? [{ kind: 'stays', text }] : [];
}
