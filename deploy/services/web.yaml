# A service definition as the agent reads it; docs/reference/registration.md has all keys. The service runs in
# the container `web` of compose.yaml.
service: web
address: web
port: 8080
tags: [v1]
checks:
  - http: http://web:8080/
    interval: 5s
    timeout: 1s
