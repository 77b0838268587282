# Three servers and a client agent, without TLS and ACLs. docs/guides/installing.md shows how to
# build the image. After `docker compose up`, the web UI is at http://localhost:8500.

x-server: &server
  image: proconsul
  restart: unless-stopped
  command: agent -server -bootstrap-expect=3 -retry-join=server1 -retry-join=server2 -retry-join=server3
  environment:
    CONSUL_BIND_INTERFACE: eth0

services:
  server1:
    <<: *server
    hostname: server1
    volumes: ["server1:/consul/data"]

  server2:
    <<: *server
    hostname: server2
    volumes: ["server2:/consul/data"]

  server3:
    <<: *server
    hostname: server3
    volumes: ["server3:/consul/data"]

  client:
    image: proconsul
    restart: unless-stopped
    hostname: client
    command: agent -ui -client=0.0.0.0 -retry-join=server1 -retry-join=server2 -retry-join=server3
    environment:
      CONSUL_BIND_INTERFACE: eth0
      # The servers may not listen yet at the first attempt to join.
      CONSUL_LOCAL_CONFIG: '{"retry_interval": "2s"}'
    volumes: ["client:/consul/data"]
    depends_on: [server1, server2, server3]
    ports:
      - "127.0.0.1:8500:8500"
      - "127.0.0.1:8600:8600/udp"

volumes:
  server1:
  server2:
  server3:
  client:
