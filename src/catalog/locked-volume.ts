/** How Talos reports an encrypted volume that it cannot open, whatever the cause, and the advice that every command gives for it. */
export const LOCKED_VOLUME = {
  text: 'error opening encrypted volume',
  remedy:
    'Do not wipe the volume. Only its key is missing. Make its KMS reachable, or restore the TPM state or the key in the config. Talos keeps trying to unlock it.',
} as const;
