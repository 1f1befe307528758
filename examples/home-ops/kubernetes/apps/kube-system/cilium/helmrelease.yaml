apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: { name: cilium, namespace: kube-system }
spec:
  chartRef: { kind: OCIRepository, name: cilium }
  interval: 1h
  values:
    ipam: { mode: kubernetes }
    operator: { replicas: 1 }
    prometheus:
      enabled: true
      serviceMonitor: { enabled: true }
    # Without kube-proxy, Cilium reaches the API through Talos' KubePrism.
    kubeProxyReplacement: true
    k8sServiceHost: localhost
    k8sServicePort: 7445
    # Talos mounts the cgroups itself, and lets no pod load kernel modules.
    cgroup: { autoMount: { enabled: false }, hostRoot: /sys/fs/cgroup }
    securityContext:
      capabilities:
        ciliumAgent:
          [CHOWN, KILL, NET_ADMIN, NET_RAW, IPC_LOCK, SYS_ADMIN, SYS_RESOURCE, DAC_OVERRIDE, FOWNER, SETGID, SETUID, SYSLOG]
        cleanCiliumState: [NET_ADMIN, SYS_ADMIN, SYS_RESOURCE]
