/**
 * The built-in warnings in Chinese, by code. The page loads this file only for that language, and
 * uses it through warning-texts.ts.
 */
import { procedures } from "../../../../core/base/warnings/procedures.ts";

export interface WarningTranslation {
  /** A hash of the English texts. A test fails, and prints the new hash, when they change. */
  readonly source: string;
  readonly summary: string;
  readonly remedy: string;
}

const restartAdvice = `服务器请逐台重启：${procedures.restart}`;
const setAgentToken =
  "请用 `consul acl token create -node-identity=NODE:DATACENTER` 创建令牌，再用 `consul acl set-agent-token agent SECRET` 设置它。";
const rotateRoot = "请用 consul connect ca set-config 轮换根证书：docs/guides/connect.md#rotate-the-root-certificate";
const storeLess = "如果想减少数据，请先保存快照，然后只删除不再使用的键和服务。";
const diskRemedy = `请扩容该磁盘，或在数据目录之外释放空间。${storeLess}`;
const memoryRemedy = `请为服务器增加内存。${storeLess}${restartAdvice}`;

export const translations: Readonly<Record<string, WarningTranslation>> = {
  "agent-token-insufficient": {
    source: "3665b4e7",
    summary: "代理令牌缺少本节点的 node:write 权限，节点的更新被 ACL 拒绝。",
    remedy: setAgentToken,
  },
  "agent-token-invalid": {
    source: "9ba57db3",
    summary: "服务器不认识此代理的令牌。令牌可能输入有误、已过期或已被删除。",
    remedy: setAgentToken,
  },
  "agent-token-missing": {
    source: "25b7d265",
    summary: "此代理没有代理令牌，节点的更新被 ACL 拒绝。",
    remedy: setAgentToken,
  },
  "auto-encrypt-denied": {
    source: "269927ae",
    summary: "服务器不向此代理签发证书，因为其代理令牌缺失、未知或缺少 node:write 权限。",
    remedy: "请用 `consul acl token create -node-identity=NODE:DATACENTER` 创建令牌，并将其设为 acl.tokens.agent。",
  },
  "auto-encrypt-failing": {
    source: "b48c024b",
    summary: "代理无法通过 auto_encrypt 从服务器获取证书。",
    remedy: `请确认集群有领导者，且所有服务器都设置了 auto_encrypt.allow_tls。${restartAdvice}`,
  },
  "auto-encrypt-refused": {
    source: "41be247d",
    summary: "服务器拒绝了它们签发给此代理的证书，可能是因为服务器重启后还没有领导者。",
    remedy: "请在服务器上运行 consul doctor，并恢复法定人数。如果集群已有领导者，请重启此代理。",
  },
  "bootstrap-entry-rejected": {
    source: "8ad9d13a",
    summary: "领导者无法写入 config_entries.bootstrap 中的某个条目。",
    remedy: "请在每台服务器的配置中修正该条目，并在各服务器上运行 consul reload。",
  },
  "bootstrap-waiting": {
    source: "cfa04315",
    summary: "此服务器没有领导者，它仍在等待其他服务器引导集群或将它加入集群。",
    remedy:
      "对于新集群，请启动 bootstrap_expect 指定数量的服务器（每台的值必须相同），并用 retry_join 让它们互相加入。对于已有集群，请检查 retry_join，并确认集群有领导者。不要调低 bootstrap_expect，否则可能产生第二个集群。",
  },
  "catalog-sync-failing": {
    source: "fdb72962",
    summary: "代理无法在服务目录中更新它的服务和检查，其健康数据已过时。",
    remedy: "请修复原因中的错误。代理会持续重试。",
  },
  "certificate-expired": {
    source: "3cb0e2a6",
    summary: "代理的证书或 CA 已过期，与其他代理之间新建的 TLS 连接都会失败。",
    remedy: `请用新证书替换该文件，在此之前不要重启任何服务器。如果日期不对，请校准本机时钟。如需更换 CA，请参照 ${procedures.replaceCa}`,
  },
  "certificate-expiring": {
    source: "23ebde4a",
    summary: "此代理的某个证书即将过期。",
    remedy: `请用同一 CA 签发的新证书替换该文件，无需重启。如需更换 CA，请参照 ${procedures.replaceCa}`,
  },
  "certificate-files-unusable": {
    source: "626a7cc7",
    summary: "修改后的证书文件无法使用。代理仍在使用旧证书，但重启会失败。",
    remedy: "请修复 ca_file、cert_file 和 key_file 指定的文件，代理会自动重新加载。",
  },
  "certificate-not-yet-valid": {
    source: "903be7a9",
    summary: "按本机时钟，某个证书尚未生效，本机时钟可能偏慢。",
    remedy: "请同步本机和签发证书的机器的时钟，例如使用 NTP。",
  },
  "certificate-refused": {
    source: "353ee903",
    summary: "某台服务器拒绝了此代理的证书，或要求提供证书而此代理没有。",
    remedy: "请将 cert_file 和 key_file 设为集群 CA 签发的证书。服务器需要用 -server 创建的证书。",
  },
  "check-cannot-run": {
    source: "94d41bec",
    summary: "健康检查无法运行，因此不能反映服务是否正常。",
    remedy: `请更换该检查；或加载原因中指出的插件、启用其中的配置项，然后重启代理。未启用 ACL 时，enable_script_checks 会允许任何调用方执行命令。${restartAdvice}`,
  },
  "data-dir-not-writable": {
    source: "7d183646",
    summary: "代理无法写入数据目录，注册会失败，重启还可能撤销已有的变更。",
    remedy: "请在数据目录之外释放空间和 inode，或让代理的运行用户可以写入该目录。",
  },
  "datacenter-unreachable": {
    source: "48bc9369",
    summary: "另一个数据中心的服务器均无响应，发往该数据中心的请求会失败。",
    remedy: "请确认其服务器正在运行、与本数据中心使用同一 CA，且服务器端口（TCP 8300）已开放。",
  },
  "discovery-failing": {
    source: "ae427900",
    summary: "某个自动加入提供程序找不到要加入的地址。",
    remedy: "请检查 retry_join 中该提供程序的配置及其凭据，并确认本机能访问它的 API。",
  },
  "disk-full": {
    source: "90cd3988",
    summary: "服务器的磁盘空间少于所需。如果多数服务器都是如此，增加数据的写入会被拒绝。",
    remedy: diskRemedy,
  },
  "disk-low": {
    source: "a4a7d3ee",
    summary: "服务器的磁盘空间不足。如果某次增加数据的写入会使多数服务器的空间不够，它就会被拒绝。",
    remedy: diskRemedy,
  },
  "dns-recursor-failing": {
    source: "332e9a3a",
    summary: "某个上游 DNS 服务器没有响应，其他域名的查询会变慢或失败。",
    remedy: "请确认它正在运行且代理能访问它，或将其从 recursors 中移除并运行 consul reload。",
  },
  "dns-recursor-invalid": {
    source: "6705a3bb",
    summary: "recursors 中有一项不是有效地址，因此未被使用。",
    remedy: "请将其写成 IP 地址或主机名（可带端口），然后运行 consul reload。",
  },
  "dns-recursor-loop": {
    source: "3ff7f347",
    summary: "recursors 中有一项是此代理自己的 DNS 地址，因此未被使用。",
    remedy: "请改为其他 DNS 服务器的地址，然后运行 consul reload。",
  },
  "follow-failing": {
    source: "97ddccb0",
    summary: "副本无法跟随源集群，其数据已过时。",
    remedy: "请确认源集群可达且有领导者，并且 follow 配置块中的令牌有效。",
  },
  "encrypt-outdated": {
    source: "3210b2e4",
    summary: "配置项 `encrypt` 不是当前使用的 gossip 密钥，因此使用此配置的新代理或恢复的代理无法加入集群。",
    remedy:
      "请将 `encrypt`（包括备份中的）改为在服务器上运行 `consul keyring -list-primary` 所显示的密钥，然后运行 consul reload。如果已经是该密钥，说明此代理错过了一次轮换，请参阅 docs/guides/troubleshooting.md#gossip-key-mismatch。",
  },
  "gossip-key-mismatch": {
    source: "f2c70fa9",
    summary: "代理无法加入集群，因为它的 gossip 密钥与加入地址上的代理不同。",
    remedy: `代理无法判断哪一方有误，请先检查 retry_join。如果只有此代理的密钥不对，请停止它，改正 \`encrypt\`，将其数据目录中的 serf/*.keyring 文件移到别处，再启动它。如需为运行中的集群启用加密，请参照 ${procedures.encryptGossip}`,
  },
  "gossip-unreachable": {
    source: "1155c460",
    summary: "其他代理无法通过通告地址访问此代理，因此将它报告为失联。",
    remedy: "请将 advertise_addr 设为其他代理可达的地址，并在防火墙中开放 gossip 端口（默认为 TCP 和 UDP 8301）。",
  },
  "https-certificate-expired": {
    source: "79040238",
    summary: "HTTPS 端口的证书或 CA 已过期，HTTPS 连接会失败。",
    remedy: "请用新证书替换该文件，无需重启。",
  },
  "https-certificate-missing": {
    source: "7434d58a",
    summary: "代理没有证书，因此 HTTPS 和 DNS over TLS 端口会拒绝所有客户端。",
    remedy: "请设置 cert_file 和 key_file 并运行 `consul reload`，或关闭 ports.https 和 ports.dns_tls。",
  },
  "join-addresses-failing": {
    source: "673f898a",
    summary: "代理已在集群中，但它的加入地址不可用，以后可能无法再找到服务器。",
    remedy: "请改正 retry_join，或其提供程序的配置和凭据。",
  },
  "join-failing": {
    source: "3c11540e",
    summary: "代理无法加入集群，因为加入地址无法解析或没有响应，或者网络丢弃了较大的数据包（MTU 有误）。",
    remedy:
      "请检查 retry_join，确认这些地址上有代理在运行，且防火墙没有拦截其 gossip 端口（默认为 TCP 8301）。如果端口已开放而原因是超时，请用 `ping -M do -s 1472 ADDRESS` 测试 MTU。",
  },
  "join-port-wrong": {
    source: "a753176c",
    summary: "代理无法加入集群，因为某个加入地址的端口不是 gossip 端口。",
    remedy: "请在 retry_join 中使用 gossip 端口（默认为 8301）或省略端口，然后重启代理。",
  },
  "kubernetes-service-not-synced": {
    source: "14a92061",
    summary: "部分 Kubernetes Service 无法同步到服务目录。",
    remedy: "请修正原因中指出的 Service。领导者的日志记录了每一项的具体原因。",
  },
  "kubernetes-sync-failing": {
    source: "e822b471",
    summary: "领导者无法同步 Kubernetes Service，它们在服务目录中的实例已过时。",
    remedy: "请修复原因中的错误，并确认服务器能访问 API server 且具备所需权限。",
  },
  "leader-unreachable": {
    source: "cd103d7c",
    summary: "此服务器能收到领导者的消息，却无法连接到它，因此写入和一致性读取会失败。",
    remedy: "请确认防火墙没有拦截此服务器到领导者的服务器端口（默认为 TCP 8300）的连接。",
  },
  "leadership-failing": {
    source: "3325e1ac",
    summary: "此服务器已当选，但无法开始履行领导者的职责。",
    remedy: "请修复原因中的错误。服务器会持续重试。",
  },
  "leaf-renewal-failing": {
    source: "fc7eb3bd",
    summary: "代理无法续期某个服务的证书，证书过期后该服务的连接将失败。",
    remedy: "请修复原因中的错误。只要证书仍在使用，代理就会持续重试。",
  },
  "limit-reached": {
    source: "4d799558",
    summary: "请求或连接超出了某项限制，代理正持续拒绝或延迟它们。",
    remedy:
      "请降低负载，或调高代理日志中指出的限制。如果同一主机有大量 watch，通常是 limits.http_max_conns_per_client。`consul top` 会列出请求最多的调用方，但不包括仍在等待的 watch。",
  },
  "log-output-failing": {
    source: "9e8c3bde",
    summary: "代理无法将日志写入日志文件或 syslog，部分日志因此丢失。",
    remedy: "请让 log_file 所在目录可写并释放空间，或启动 syslog 守护进程。",
  },
  "member-not-reconciled": {
    source: "c00a8606",
    summary: "领导者无法使服务目录中的某个节点与 gossip 保持一致，其地址或健康状况可能有误。",
    remedy: "请解决原因中的冲突。每个代理都需要唯一的节点名称和节点 ID。",
  },
  "memory-full": {
    source: "93cbd2e6",
    summary: "服务器的数据已达到内存上限，它担任领导者时会拒绝增加数据的写入。",
    remedy: memoryRemedy,
  },
  "memory-low": {
    source: "ea052494",
    summary: "服务器的数据已接近内存上限。",
    remedy: memoryRemedy,
  },
  "mesh-ca-failing": {
    source: "7729c5f0",
    summary: "服务网格的 CA 无法初始化，因此无法签发任何证书。",
    remedy: "请修复原因中的错误，问题通常出在 connect.ca_config。",
  },
  "mesh-root-expired": {
    source: "70199145",
    summary: "服务网格的根 CA 已过期，它签发的证书会被拒绝。",
    remedy: rotateRoot,
  },
  "mesh-root-expiring": {
    source: "b6872cc7",
    summary: "服务网格的根 CA 即将过期。",
    remedy: rotateRoot,
  },
  "metrics-sink-failing": {
    source: "bbb3d521",
    summary: "代理无法将指标发送到 statsd、DogStatsD 或 statsite，指标因此丢失。",
    remedy: "请确认指标服务器正在运行，且 telemetry 配置块中的地址正确。",
  },
  "no-known-servers": {
    source: "fa195ad3",
    summary: "代理不知道任何运行中的服务器，其请求会失败，健康数据已过时。",
    remedy:
      "如果代理刚刚启动，首次加入可能仍在进行，请在 30 秒后再检查。否则请启动服务器，并将其地址写入 retry_join，或运行 `consul join ADDRESS`。",
  },
  "no-leader": {
    source: "072bfb46",
    summary: "集群没有领导者，写入会失败。",
    remedy: `请使用原有的数据目录启动已停止的服务器。只有在多数服务器永久丢失时，才参照 ${procedures.lostMajority}`,
  },
  "node-id-conflict": {
    source: "8cbcdc17",
    summary: "另一个代理使用了相同的节点 ID，可能是因为数据目录被复制过。",
    remedy:
      "代理无法判断哪一个是副本。请先查明，并让原节点保持运行。如果它们是服务器，请先保存快照。然后停止副本，将其数据目录移到别处，从其配置中去掉 node_id 和 bootstrap，再重新启动它。如果它使用了加入码，请为它生成一个新的加入码。",
  },
  "node-name-conflict": {
    source: "8d8186da",
    summary: "另一个运行中的代理使用了相同的节点名称，因此集群忽略了此代理。此机器可能是克隆的。",
    remedy: `请为此代理设置唯一的 node_name，然后重启它。如果它是克隆的，请在启动前将其数据目录移到别处，从配置中删除 node_id 和 bootstrap，并更换加入码。如果它是服务器，请先保存快照。${restartAdvice}`,
  },
  "peer-unreachable": {
    source: "5aa889cd",
    summary: "此服务器无法连接到另一台运行中的服务器。",
    remedy: "请确认两者之间的服务器端口（默认为 TCP 8300）在两个方向上都没有被防火墙拦截。",
  },
  "plugin-errors": {
    source: "d4ae69cf",
    summary: "某个插件不断抛出错误。",
    remedy: "请修复该插件或它依赖的系统。代理的日志会指出错误在代码中的位置。",
  },
  "plugin-failed": {
    source: "d24a854d",
    summary: "某个插件发生故障，代理正在没有它的情况下运行。",
    remedy: `请修复该插件或其配置，然后重启代理。${restartAdvice}`,
  },
  "process-paused": {
    source: "f9c065fe",
    summary: "代理进程反复被暂停，请求会变慢，其他代理也可能将它标记为失联。",
    remedy: "请为它分配更多 CPU 时间或内存，并排查容器的 CPU 限制、内存交换或主机过载。",
  },
  "raft-snapshot-failing": {
    source: "cd0a379c",
    summary: "服务器无法保存或安装 Raft 快照，其日志会不断增长，或无法追上领导者。",
    remedy: "请修复原因中的错误，并确认数据目录中的 raft/snapshots 可写且有足够空间。",
  },
  "reboot-cleanup-failing": {
    source: "3d52b3fe",
    summary: "机器已重启，但代理无法使本节点之前的会话失效，这些会话可能仍持有锁。",
    remedy: "请修复原因中的错误。启用 ACL 时，代理令牌需要本节点的 node:write 权限。",
  },
  "registration-denied": {
    source: "454a9853",
    summary: "某个服务或检查的更新被 ACL 拒绝，它在服务目录中缺失或已过时。",
    remedy:
      "请用有写权限的令牌重新注册。服务及其检查需要 service:write（`consul acl token create -service-identity=NAME`），节点的检查需要 node:write（-node-identity=NODE:DATACENTER）。对于文件中的定义，请设置它的 `token` 或 acl.tokens.config_file_service_registration，然后运行 consul reload。",
  },
  "registration-not-loaded": {
    source: "01a231bc",
    summary: "数据目录中某个服务或检查的文件已损坏，因此该服务或检查缺失。",
    remedy: "请重新注册该服务或检查，在此之前，可能缺少该检查的服务都处于故障状态。如果不再需要，请将该文件移到别处并重启代理。",
  },
  "reload-failed": {
    source: "82dffc52",
    summary: "上次重新加载失败，代理仍使用之前的配置，重启后可能无法启动。",
    remedy: "请修复原因中的错误，然后运行 consul reload。",
  },
  "replication-failing": {
    source: "2e1526db",
    summary: "领导者无法从主数据中心复制数据，其副本已过时。",
    remedy: "请确认主数据中心可达，且已设置复制令牌并具备所需权限。",
  },
  "resources-exhausted": {
    source: "66d1495d",
    summary: "代理已达到系统对文件、套接字或进程数量的限制，其任务只能等待。",
    remedy: `请调高原因中指出的限制，通常是打开文件数的上限（ulimit -n，或 systemd 的 LimitNOFILE）。${restartAdvice}`,
  },
  "restart-required": {
    source: "2c6ce66c",
    summary: "部分已修改的配置需要重启才能生效。",
    remedy: `请撤销修改并运行 consul reload，或重启代理。${restartAdvice}`,
  },
  "scheduled-snapshots-failing": {
    source: "0470a922",
    summary: "定时快照失败或已逾期，最近一次备份越来越旧。",
    remedy: "请确认领导者能写入 snapshot_schedule 指定的路径。",
  },
  "server-behind": {
    source: "44491544",
    summary: "服务器远远落后于领导者，除非允许过时数据，否则从它读取会变慢或失败。",
    remedy: "请检查它的磁盘以及到领导者的网络链路。新服务器可能只是需要更多时间来接收较大的快照。",
  },
  "server-cannot-write": {
    source: "bda80bf0",
    summary: "服务器无法写入磁盘，因此不计入法定人数。",
    remedy: "请在数据目录之外释放空间和 inode，或让文件系统恢复可写。之后服务器会自动恢复写入。",
  },
  "server-certificate-expired": {
    source: "194325cf",
    summary: "按本机时钟，某台服务器的证书已过期。",
    remedy: "请更换那台服务器的证书，无需重启。如果日期不对，请校准本机时钟。",
  },
  "server-down": {
    source: "3eab0928",
    summary: "Raft 配置中的一台服务器已停止数分钟，集群能容忍的故障数因此减少。",
    remedy:
      "请使用原有的数据目录启动那台服务器。只有在它永久丢失时，才运行 `consul force-leave NAME`，并添加一台设置了 retry_join 且未设置 bootstrap 的新服务器。",
  },
  "server-of-other-cluster": {
    source: "ff79f5e8",
    summary: "两个集群连在了一起：它们的服务器共用 gossip，但数据不同，请求可能到达其中任何一个。",
    remedy: `代理无法判断您想保留哪个集群，也可能是另一个。在停止服务器或移走数据目录之前，请先为两个集群各保存一份快照，然后参照 ${procedures.twoClusters}`,
  },
  "server-port-unreachable": {
    source: "2b05c964",
    summary: "此服务器能连接其他服务器，但没有任何服务器连接到它。",
    remedy: "请在防火墙中开放此服务器的端口（默认为 TCP 8300），并检查它的 advertise_addr 和证书。",
  },
  "servers-unreachable": {
    source: "baa7ce8d",
    summary: "代理无法连接任何服务器，其请求会失败，健康数据已过时。",
    remedy: "请确认服务器正在运行，且防火墙没有拦截其服务器端口（默认为 TCP 8300）。",
  },
  "service-defaults-unavailable": {
    source: "4f36dc3b",
    summary: "代理无法读取某个 proxy 或网关的集中默认配置，其配置可能已过时。",
    remedy: "请修复原因中的错误。启用 ACL 时，注册所用的令牌需要该服务的 service:read 权限。",
  },
  "tls-handshake-stalled": {
    source: "17e7b0fa",
    summary: "某台服务器接受了连接，但 TLS 握手超时。可能是网络丢弃了大数据包（MTU 有误），也可能是该服务器过载。",
    remedy:
      "请用 `ping -M do -s 1472 SERVER` 测试。如果只有较小的数据包能到达，请改正路径上网络接口和隧道的 MTU；否则请在那台服务器上运行 consul doctor。",
  },
  "tls-mismatch": {
    source: "2f35d854",
    summary: "某台服务器的端口会关闭每个新连接。可能只有一方启用了 TLS，也可能是中间的转发程序无法访问该服务器。",
    remedy: `代理无法判断哪一方有误。如果其他代理工作正常，请为此代理设置相同的 TLS 配置：verify_outgoing、ca_file，以及证书或 auto_encrypt。如果配置已相同，请检查服务器端口前的转发程序。如需为运行中的集群启用 TLS，请参照 ${procedures.enableTls}`,
  },
  "tls-unknown-ca": {
    source: "7cf7a7fc",
    summary: "某台服务器的证书由此代理不信任的 CA 签发。",
    remedy:
      "代理无法判断哪一方有误。如果其他代理接受那台服务器，请将集群的 CA 添加到此代理的 ca_file，并保留其中已有的 CA；否则请为那台服务器换上集群 CA 签发的证书。",
  },
  "tls-wrong-name": {
    source: "e5dbb8dc",
    summary: "某台服务器的证书不是为本数据中心和域的服务器签发的。",
    remedy:
      "代理无法判断哪一方有误。如果其他代理接受那台服务器，请改正此代理的 `domain`；否则请用 `consul tls cert create -server -dc=DATACENTER` 为那台服务器创建证书。",
  },
  "udp-blocked": {
    source: "74760624",
    summary: "gossip 只能通过 TCP 而不能通过 UDP 到达其他代理，因此此代理获知变更较慢，还会漏掉事件。",
    remedy: "请在防火墙、安全组和容器端口映射中，双向放行 gossip 端口（默认为 8301）的 UDP 流量。",
  },
  "udp-partly-blocked": {
    source: "005d493d",
    summary: "部分成员只通过 TCP 而不通过 UDP 响应 gossip。",
    remedy: "请放行此代理与这些成员之间 gossip 端口的 UDP 流量（默认为 8301，WAN 池为 8302）。",
  },
  "vote-refused": {
    source: "45d12732",
    summary: "集群没有领导者，因为另一台服务器可能是副本或丢失了数据，此服务器拒绝与它一起投票。",
    remedy: "请启动缺失的服务器。如果它们已永久丢失，请按原因和此服务器日志中的说明操作。",
  },
  "wan-gossip-unreachable": {
    source: "c89f28fb",
    summary: "其他服务器无法通过 WAN 地址访问此服务器。",
    remedy: "请将 advertise_addr_wan 设为所有服务器可达的地址，并在防火墙中开放 TCP 和 UDP 端口 8302。",
  },
  "wan-join-failing": {
    source: "5f0c2464",
    summary: "此服务器无法加入其他数据中心的服务器。",
    remedy: `请检查 retry_join_wan，确认所有数据中心使用相同的 gossip 密钥，且相互之间开放了 TCP 和 UDP 端口 8302。如需更换某个数据中心的密钥，请参照 ${procedures.rotateGossipKey}`,
  },
  "wan-key-mismatch": {
    source: "13e1839b",
    summary: "本数据中心各服务器的 WAN 池 gossip 密钥不一致，因此并非每台都能访问其他数据中心。",
    remedy: `此服务器无法判断哪个密钥正确。请在每台服务器上比较数据目录中的 serf/remote.keyring 和 serf/local.keyring，并参照 ${procedures.repairWanKey}`,
  },
  "watch-failing": {
    source: "8d967630",
    summary: "某个 watch 的查询失败，其处理程序不会被调用。",
    remedy: "请修复原因中的错误。启用 ACL 时，请检查该 watch 的令牌。",
  },
  "watch-handler-failed": {
    source: "bb0405bd",
    summary: "某个 watch 的处理程序上次调用失败，可能漏掉了一次变更。",
    remedy: "请修复处理程序。下次发生变更或运行 consul reload 后，它会被再次调用。",
  },
  "wrong-datacenter": {
    source: "921613f2",
    summary: "代理无法加入集群，因为加入地址上的代理属于另一个数据中心。",
    remedy: `代理无法判断哪项配置有误。新代理请改正 \`datacenter\`，已属于某个集群的代理请改正 \`retry_join\`，然后重启它。服务器应通过 retry_join_wan 加入其他数据中心。${restartAdvice}`,
  },
};
