# Fill this in, and encrypt it with SOPS before you commit it.
apiVersion: v1
kind: Secret
metadata:
  name: sops-age
  namespace: flux-system
stringData:
  age.agekey: YOUR_AGE_KEY
