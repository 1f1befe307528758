name: Bug report
description: Ichor fails, or says something that is not true.
body:
  - type: markdown
    attributes:
      value: Never attach a secrets bundle, machine config, talosconfig, kubeconfig or backup; docs/sharing.md says which outputs are safe. To report a vulnerability, follow SECURITY.md instead.
  - type: textarea
    id: what
    attributes:
      label: What happened?
      description: Give the command, its output and exit code, and what you expected.
    validations:
      required: true
  - type: textarea
    id: versions
    attributes:
      label: Versions
      description: Give the output of `ichor --version`, your operating system, and the versions of Node.js, Talos and Kubernetes.
    validations:
      required: true
  - type: textarea
    id: report
    attributes:
      label: The doctor's report
      description: >-
        If a cluster is involved, run `ichor doctor --report report.json` and attach the file.
        It has names, addresses and recent log lines. Ichor removes the secrets that it recognises, but read it before you attach it.
  - type: textarea
    id: file
    attributes:
      label: Cluster file
      description: Paste the smallest `cluster.yaml` that shows the problem. Check its patches for passwords first.
      render: yaml
