/** PersistentVolumes, their claims, classes and attachments. */
import { anyFields, fields, flag, metadata, optionalFields, optionalText, text, textMap } from './fields.ts';
import { defineKind, type ObjectOf } from './kind.ts';
import { nodeSelectorTerms } from './pods.ts';

export const VOLUMES = defineKind('v1', 'persistentVolumes', () => ({
  metadata: metadata(),
  spec: fields({
    capacity: fields({ storage: optionalText }),
    persistentVolumeReclaimPolicy: text,
    claimRef: fields({ namespace: optionalText, name: optionalText }),
    nodeAffinity: fields({ required: fields({ nodeSelectorTerms: nodeSelectorTerms() }) }),
    local: optionalFields({ path: optionalText }),
    hostPath: optionalFields({ path: optionalText }),
    csi: optionalFields({
      driver: optionalText,
      volumeHandle: optionalText,
      volumeAttributes: fields({ server: optionalText }),
    }),
    nfs: optionalFields({ server: text, path: text }),
    iscsi: optionalFields({ iqn: optionalText }),
    fc: anyFields,
  }),
  status: fields({ phase: text }),
}));

export type VolumeObject = ObjectOf<typeof VOLUMES>;

/** `NAMESPACE/NAME` of the PVC that the volume is bound to, or was. */
export function claimOfVolume({ spec: { claimRef } }: VolumeObject): string | undefined {
  return claimRef.name && `${claimRef.namespace}/${claimRef.name}`;
}

/** True if the volume's PVC was deleted. */
export function isReleased({ status }: VolumeObject): boolean {
  return status.phase === 'Released' || status.phase === 'Failed';
}

export const VOLUME_ATTACHMENTS = defineKind('storage.k8s.io/v1', 'volumeAttachments', () => ({
  spec: fields({ nodeName: text, source: fields({ persistentVolumeName: optionalText }) }),
  status: fields({ attached: flag, attachError: fields({ message: optionalText }), attachmentMetadata: textMap }),
}));

export const CLAIMS = defineKind('v1', 'persistentVolumeClaims', () => ({
  metadata: metadata(),
  spec: fields({ storageClassName: optionalText, volumeName: optionalText }),
  status: fields({ phase: text }),
}));

export type Claim = ObjectOf<typeof CLAIMS>;

export const STORAGE_CLASSES = defineKind('storage.k8s.io/v1', 'storageClasses', () => ({
  metadata: metadata(),
  provisioner: optionalText,
  volumeBindingMode: text,
}));

export type StorageClassObject = ObjectOf<typeof STORAGE_CLASSES>;
