# In the unpacked tarball: docker build -t proconsul .
FROM debian:12-slim
# The entry point needs ip and tini. Health checks and scripts expect the others from HashiCorp's image.
RUN apt-get update && apt-get install -y --no-install-recommends busybox ca-certificates curl dumb-init gosu iproute2 iptables iputils-ping jq libcap2-bin netcat-openbsd openssl tini tzdata && rm -rf /var/lib/apt/lists/*
# BusyBox adds the commands that Debian lacks. GNU's wget would not do: with --spider it sends HEAD,
# which the HTTP API refuses. The nc of Debian's BusyBox would not either, because it lacks -z.
RUN for name in $(busybox --list); do command -v "$name" >/dev/null || ln -sf busybox "/usr/bin/$name"; done
RUN ln -sf busybox /usr/bin/wget && ln -sf gosu /usr/sbin/su-exec
# These are the IDs of HashiCorp's image, so files that were prepared for it stay readable.
RUN groupadd --gid 1000 consul && useradd --system --uid 100 --gid consul --home-dir /consul consul
RUN install -d -o consul -g consul /consul /consul/data /consul/config
COPY bin/consul /usr/bin/consul
COPY docker-entrypoint.sh /usr/local/bin/docker-entrypoint.sh
COPY share/proconsul/check-requirements.sh /usr/local/bin/check-requirements.sh
COPY share/doc/proconsul/copyright /usr/share/doc/proconsul/copyright
VOLUME /consul/data
EXPOSE 8300 8301 8301/udp 8302 8302/udp 8500 8600 8600/udp
# tini forwards signals, and collects the processes that script checks leave behind.
ENTRYPOINT ["tini", "--", "docker-entrypoint.sh"]
