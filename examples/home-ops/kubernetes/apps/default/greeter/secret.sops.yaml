# Fill this in, and encrypt it with SOPS before you commit it.
apiVersion: v1
kind: Secret
metadata:
  name: greeter
  namespace: default
stringData:
  index.html: hello
