# In the unpacked tarball: docker build -t proconsul .
FROM debian:12-slim
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates tini && rm -rf /var/lib/apt/lists/*
RUN useradd --system consul && install -d -o consul -g consul /var/lib/consul && install -d -o root -g consul /etc/consul.d
COPY bin/consul /usr/local/bin/consul
USER consul
VOLUME /var/lib/consul
EXPOSE 8300 8301 8301/udp 8302 8302/udp 8500 8600 8600/udp
ENTRYPOINT ["tini", "--", "consul"]
CMD ["agent", "-data-dir=/var/lib/consul", "-config-dir=/etc/consul.d"]
