# The agent reads all *.hcl and *.json files of this folder in alphabetical order, and later files
# win. `consul validate /etc/consul.d` checks them.

data_dir = "/var/lib/consul"

# The log goes to the journal, and to files that the agent rotates: daily, or at 50 MB.
log_file             = "/var/log/consul/"
log_rotate_duration  = "24h"
log_rotate_bytes     = 50000000
log_rotate_max_files = 14

# Every agent needs these, or a join code in /etc/default/consul.
# retry_join = ["10.0.0.1", "10.0.0.2", "10.0.0.3"]
# encrypt    = "the output of `consul keygen`, the same everywhere"

# A machine needs this unless it has exactly one private address.
# bind_addr = "10.0.0.1"

# Three or five machines are servers.
# server           = true
# bootstrap_expect = 3
# ui               = true
