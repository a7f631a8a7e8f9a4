// The settings of Consul's own agent, which its files may have beside services. They have no effect
// here; for those that we have under another name, the warning says which.

const acls = '"rollcall acl import", "rollcall acl enable" and --acl-default-token-file';
const joining = '--join with a token of "rollcall join-token create", or --endpoints for a cluster without tokens';
const ofDns = (flag: string): string => `${flag} of "rollcall dns"`;

const counterparts: Readonly<Record<string, string>> = {
  acl: acls,
  acl_default_policy: '"rollcall acl enable"',
  acl_token: '--acl-default-token-file',
  addresses: `--http-addr, and ${ofDns('--listen')}`,
  advertise_addr: '--advertise',
  advertise_addr_ipv4: '--advertise',
  advertise_addr_ipv6: '--advertise',
  advertise_addr_wan: '--advertise-wan',
  alt_domain: ofDns('--domain'),
  auto_encrypt: '"rollcall cert create"',
  bind_addr: '--advertise',
  bootstrap: '--initial-cluster of "rollcall server"',
  bootstrap_expect: '--initial-cluster of "rollcall server"',
  ca_file: '--cacert and --trusted-ca-file',
  ca_path: '--cacert and --trusted-ca-file',
  cert_file: '--cert and --cert-file',
  client_addr: `--http-addr, and ${ofDns('--listen')}`,
  data_dir: '--data-dir',
  datacenter: '--datacenter',
  dns_config: ofDns('--ttl and the other flags'),
  domain: ofDns('--domain'),
  enable_local_script_checks: '--enable-local-script-checks',
  enable_script_checks: '--enable-local-script-checks',
  encrypt: '--cacert, --cert and --key',
  http_config: '--cors',
  key_file: '--key and --key-file',
  leave_on_terminate: '--leave-on-terminate',
  locality: '--region and --zone',
  log_file: '--log-outputs',
  log_json: '--log-format',
  log_level: '--log-level',
  node_id: '--node-id',
  node_meta: '--node-meta',
  node_name: '--node',
  ports: `--http-addr, --https-addr, and ${ofDns('--listen')}`,
  recursors: ofDns('--recursor'),
  retry_join: joining,
  retry_join_wan: '"rollcall datacenter add"',
  server: '"rollcall server"',
  start_join: joining,
  telemetry: '/metrics or /v1/agent/metrics, which are always on',
  tls: '--cacert, --cert and --key, and --cert-file and --key-file',
  ui: '/ui, which is always on',
  ui_config: '/ui, which is always on',
  verify_incoming: '--client-cert-auth',
  verify_incoming_https: '--client-cert-auth',
  verify_outgoing: '--cacert',
  watches: '--webhook, or "rollcall service watch"',
};

const others: ReadonlySet<string> = new Set(
  `audit auto_config auto_reload_config autopilot cache check_output_max_size check_reap_interval
  check_update_interval cloud config_entries connect default_intention_policy default_query_time
  discard_check_output discovery_max_stale experiments gossip_lan gossip_wan leave_drain_time license_path limits
  max_query_time non_voting_server partition peering performance pid_file protocol
  read_replica reap rejoin_after_leave reporting rpc segment segments serf_lan serf_wan session_ttl_min
  skip_leave_on_interrupt syslog_facility tagged_addresses translate_wan_addrs unix_sockets use_streaming_backend
  xds`.split(/\s+/),
);

/** Families of settings, which grow with each release of Consul. */
const family =
  /^(?:acl|advertise|disable|enable|encrypt|log|primary|raft|reconnect|retry|serf|server|start|tls|ui|verify)_/;

/** Returns undefined if Consul has no such setting. */
export function consulSettingWarning(name: string): string | undefined {
  const key = name.toLowerCase();
  if (Object.hasOwn(counterparts, key)) return `it is a setting of Consul; use ${counterparts[key]}`;
  return others.has(key) || family.test(key) ? 'it is a setting of Consul' : undefined;
}
