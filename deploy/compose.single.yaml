# Put over compose.yaml: one core node instead of three.
services:
  core-1:
    environment:
      ROLLCALL_ENDPOINTS: http://core-1:2379
    command:
      - server
      - --name=core-1
      - --data-dir=/var/lib/rollcall/server
      - --listen-client-urls=http://0.0.0.0:2379
      - --advertise-client-urls=http://core-1:2379
      - --listen-peer-urls=http://0.0.0.0:2380
      - --initial-advertise-peer-urls=http://core-1:2380
      - --initial-cluster=core-1=http://core-1:2380
  core-2:
    profiles: [cluster]
  core-3:
    profiles: [cluster]
  host:
    environment:
      ROLLCALL_ENDPOINTS: http://core-1:2379
