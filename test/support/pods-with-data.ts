/** A pod that keeps data in each kind of host folder, and its volumes. Pod Security allows that in kube-system. */

function volume(name: string, source: object) {
  const spec = {
    ...source,
    capacity: { storage: '1Gi' },
    accessModes: ['ReadWriteOnce'],
    claimRef: { namespace: 'kube-system', name },
  };
  return { apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name }, spec };
}

/** The objects by their paths in the Kubernetes API. */
export function objectsWithData(node: string) {
  const nodeSelectorTerms = [{ matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: [node] }] }];

  return {
    '/api/v1/persistentvolumes/pinned': volume('pinned', {
      local: { path: '/opt/pinned' },
      nodeAffinity: { required: { nodeSelectorTerms } },
    }),
    '/api/v1/persistentvolumes/loose': volume('loose', { hostPath: { path: '/var/loose' } }),
    '/api/v1/namespaces/kube-system/pods/db': {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'db', namespace: 'kube-system' },
      spec: {
        nodeName: node,
        containers: [{ name: 'db', image: 'busybox' }],
        volumes: [
          { name: 'data', hostPath: { path: '/var/lib/db' } },
          { name: 'logs', hostPath: { path: '/var/log/pods' } },
          ...['pinned', 'loose'].map((name) => ({ name, persistentVolumeClaim: { claimName: name } })),
        ],
      },
    },
  };
}
