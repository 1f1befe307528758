# Fill this in, and encrypt it with SOPS before you commit it.
apiVersion: v1
kind: Secret
metadata:
  name: git-login
  namespace: flux-system
stringData:
  username: git
  password: YOUR_TOKEN
