# A web server that answers with the content of its Secret.
apiVersion: apps/v1
kind: Deployment
metadata: { name: greeter, namespace: default }
spec:
  selector:
    matchLabels: { app: greeter }
  template:
    metadata:
      labels: { app: greeter }
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: web
          image: busybox
          command: [httpd, -f, -p, "8080", -h, /www]
          readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 2 }
          volumeMounts: [{ name: page, mountPath: /www }]
      volumes: [{ name: page, secret: { secretName: greeter } }]
---
apiVersion: v1
kind: Service
metadata: { name: greeter, namespace: default }
spec:
  selector: { app: greeter }
  ports: [{ port: 8080 }]
