# Makes the Secrets in SECRETS that do not exist yet, in that order. It changes no Secret, and may
# run any number of times.
set -euo pipefail
umask 077
cd /consul/run
account=/var/run/secrets/kubernetes.io/serviceaccount
days=3650
printf 'Authorization: Bearer %s\n' "$(cat $account/token)" >headers

fail() { echo "$1" >&2 && exit 1; }

# Saves the response in a file, and returns false for 404. Any other failure ends the script, so
# that it is never taken for a missing object.
request() { # FILE PATH [OPTION...]
  local status
  status=$(curl --silent --show-error --max-time 60 --cacert $account/ca.crt --header @headers --output "$1" \
    --write-out '%{http_code}' "${@:3}" "https://kubernetes.default.svc/api/v1/namespaces/$NAMESPACE/$2") || exit 1
  case $status in
  2??) ;;
  404) return 1 ;;
  *) fail "$2: $status $(jq -r .message "$1")" ;;
  esac
}

# RBAC can limit a server-side apply to certain names, but not a POST. Each Pod is another field
# manager, so the second of two that make a Secret at the same time gets a conflict.
create() { # SECRET KEY FILE [KEY FILE]
  local name=$NAME-$1 file=$1.json arguments=()
  while [ $# -gt 1 ]; do arguments+=(--rawfile "$2" "$3") && shift 2; done
  jq -n "${arguments[@]}" '$ARGS.named | map_values(@base64)' |
    jq --arg name "$name" '{apiVersion: "v1", kind: "Secret", metadata: ((env.METADATA | fromjson) + {name: $name}), data: .}' >body
  request "$file" "secrets/$name?fieldManager=$HOSTNAME" --request PATCH --data-binary @body \
    --header 'Content-Type: application/apply-patch+yaml' || fail "The namespace $NAMESPACE is gone."
  echo "Made the Secret $name."
}

value() { jq -j --arg key "$2" '.data[$key] | @base64d' "$1.json"; } # SECRET KEY

# A server's Pod is pending until it has its Secrets, and its certificate is made after the keys.
servers_have_run() {
  [ ! -e server-certificate.json ] || return 0
  for pod in $SERVER_PODS; do
    if request pod "pods/$pod" && [ "$(jq -r .status.phase pod)" != Pending ]; then return 0; fi
  done
  return 1
}

create_certificate() { # ROLE SERVICE
  local names=()
  for name in "$2" "$2.$NAMESPACE" "$2.$NAMESPACE.svc" "$2.$SERVICE_DOMAIN"; do names+=("-additional-dnsname=$name"); done
  value ca-key tls.crt >ca.crt
  value ca-key tls.key >ca.key
  consul tls cert create "-$1" -dc="$DATACENTER" -domain="$DOMAIN" -days=$days -ca=ca.crt -key=ca.key "${names[@]}" >/dev/null
  create "$1-certificate" tls.crt "$DATACENTER-$1-$DOMAIN-0.pem" tls.key "$DATACENTER-$1-$DOMAIN-0-key.pem"
}

# All checks come first, so that a refused run leaves nothing behind.
missing=()
for secret in $SECRETS; do
  if request response "secrets/$NAME-$secret"; then
    mv response "$secret.json"
    before=$(jq -r '.metadata.annotations["proconsul/server-name"] // "" | ltrimstr("server.")' "$secret.json")
    [ -z "$before" ] || [ "$before" = "$DATACENTER.$DOMAIN" ] ||
      fail "The Secret $NAME-$secret is from an installation with the datacenter and domain $before. Give those again, or install into another namespace."
  else
    missing+=("$secret")
  fi
done
for secret in "${missing[@]}"; do
  if [[ $secret = gossip || $secret = ca-key ]] && servers_have_run; then
    fail "The Secret $NAME-$secret is missing, and a new one would not fit the running servers. Restore it, or set secrets.${secret%-key}."
  fi
done
if [ -e ca.json ] && ! { [ -e ca-key.json ] && [ "$(value ca ca.crt)" = "$(value ca-key tls.crt)" ]; }; then
  fail "The Secret $NAME-ca does not belong to $NAME-ca-key. Restore that one, or set secrets.ca and the certificates."
fi
if [[ " ${missing[*]} " = *" ca-key "* && -e client-certificate.json ]]; then
  fail "The Secret $NAME-ca-key is missing, and a new one would not fit $NAME-client-certificate. Restore the first, or delete the second."
fi

for secret in "${missing[@]}"; do
  case $secret in
  ca-key)
    consul tls ca create -domain="$DOMAIN" -days=$days >/dev/null
    create ca-key tls.crt "$DOMAIN-agent-ca.pem" tls.key "$DOMAIN-agent-ca-key.pem"
    ;;
  ca) value ca-key tls.crt >content; create ca ca.crt content ;;
  gossip) consul keygen | tr -d '\n' >content; create gossip key content ;;
  *-token) tr -d '\n' </proc/sys/kernel/random/uuid >content; create "$secret" token content ;;
  server-certificate) create_certificate server "$NAME" ;;
  client-certificate) create_certificate client "$NAME-client" ;;
  esac
done
echo "The Secrets are complete."
