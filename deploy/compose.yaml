# Three nodes on one machine, for development:
#   docker compose -f deploy/compose.yaml up --build --wait
#   redis-cli incr visits
#   dynakv.connect("127.0.0.1:7400,127.0.0.1:7401,127.0.0.1:7402")
# There is no TLS and no login, so the ports are published on the loopback address only.
name: dynakv

x-node: &node
  build:
    context: ..
    dockerfile: deploy/Containerfile
  entrypoint:
    - dynakv
    - serve
    - --data-dir=/var/lib/dynakv/data
    - --listen=0.0.0.0:7400
    - --resp=0.0.0.0:6379
    - --http=0.0.0.0:7480
    - --http-api
    - --insecure
    - --memory=1GiB
    - --member=n1=n1:7400
    - --member=n2=n2:7400
    - --member=n3=n3:7400
  healthcheck:
    test: [CMD, curl, -fsS, "http://127.0.0.1:7480/health/ready"]
    interval: 5s
    timeout: 3s
    start_period: 30s
  restart: unless-stopped
  # On shutdown, a node first replicates the writes that only it holds.
  stop_grace_period: 60s

services:
  n1:
    <<: *node
    command: [--name=n1]
    ports: ["127.0.0.1:7400:7400", "127.0.0.1:6379:6379", "127.0.0.1:7480:7480"]
    volumes: ["n1:/var/lib/dynakv"]
  n2:
    <<: *node
    command: [--name=n2]
    ports: ["127.0.0.1:7401:7400", "127.0.0.1:6380:6379", "127.0.0.1:7481:7480"]
    volumes: ["n2:/var/lib/dynakv"]
  n3:
    <<: *node
    command: [--name=n3]
    ports: ["127.0.0.1:7402:7400", "127.0.0.1:6381:6379", "127.0.0.1:7482:7480"]
    volumes: ["n3:/var/lib/dynakv"]

volumes:
  n1:
  n2:
  n3:
