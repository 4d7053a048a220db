name: web
image: nginx:1.27
replicas: 2
env:
  LOG_LEVEL: info
