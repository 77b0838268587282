systemd-sysusers consul.conf
# The folder will hold the gossip key. Once it has another group, its owner has decided.
if [ "$(stat -c %G /etc/consul.d)" = root ]; then
  chgrp consul /etc/consul.d
  chmod 0750 /etc/consul.d
fi
# The unit would create it at the first start, but `consul validate` looks for it before that.
[ -e /var/log/consul ] || [ -L /var/log/consul ] || install -d -o consul -g consul -m 0750 /var/log/consul
# Nothing is started here: a new agent has no cluster yet, and servers must restart one by one.
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload
  if systemctl --quiet is-active consul; then
    echo "The previous agent is still running. On one server at a time: systemctl restart consul"
  else
    echo "Configure the agent in /etc/consul.d, and then: systemctl enable --now consul"
  fi
fi
