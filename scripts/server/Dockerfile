# In the unpacked tarball: docker build -t proconsul .
FROM debian:12-slim
# The entry point needs ip. Health checks, the agent's and the container's, often use curl and jq.
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates curl iproute2 jq tini && rm -rf /var/lib/apt/lists/*
# These are the IDs of HashiCorp's image, so files that were prepared for it stay readable.
RUN groupadd --gid 1000 consul && useradd --system --uid 100 --gid consul --home-dir /consul consul
RUN install -d -o consul -g consul /consul /consul/data /consul/config
COPY bin/consul /usr/bin/consul
COPY docker-entrypoint.sh /usr/local/bin/docker-entrypoint.sh
COPY share/doc/proconsul/copyright /usr/share/doc/proconsul/copyright
VOLUME /consul/data
EXPOSE 8300 8301 8301/udp 8302 8302/udp 8500 8600 8600/udp
# tini forwards signals, and collects the processes that script checks leave behind.
ENTRYPOINT ["tini", "--", "docker-entrypoint.sh"]
