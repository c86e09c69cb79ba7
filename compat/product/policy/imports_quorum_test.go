package policy

// quorumImports has the rows for the built-in quorum, and for the tools that work on stopped brokers. Neither the
// controller nor replication may import any of these: they see only a sharedtree.Tree.
func quorumImports() map[string]internalRow {
	return map[string]internalRow{
		"quorum": {
			"api metadatadir offline quorum/formation quorum/link quorum/rpc quorum/store settings",
			"broker/config broker/meta log/logdir log/vfs wire",
		},
		"quorum/admin":  {"api cluster kafkaerr quorum/roster quorum/rpc", ""},
		"quorum/export": {"quorum/rpc treepath", "broker/meta broker/metamove"},
		"quorum/formation": {
			"loglimit metadatadir quorum/export quorum/node quorum/recovery quorum/roster quorum/rpc quorum/state " +
				"quorum/store treepath",
			"broker/controller broker/meta broker/metamove log/logdir log/vfs",
		},
		"quorum/link": {
			"api audit authn authorizer listeners quorum/rpc scram settings",
			"broker/config broker/meta broker/peers broker/quota wire",
		},
		"quorum/node": {
			"loglimit quorum/rpc quorum/state quorum/store quorum/transport sharedtree",
			"broker/meta",
		},
		"quorum/quorumtest": {"quorum/node quorum/rpc quorum/state quorum/store", ""},
		"quorum/recovery": {
			"quorum/rpc quorum/state quorum/store",
			"broker/controller broker/meta log/logdir log/vfs",
		},
		"quorum/roster":    {"loglimit quorum/node quorum/rpc treepath", "broker/meta"},
		"quorum/rpc":       {"", ""},
		"quorum/state":     {"quorum/rpc", "broker/meta"},
		"quorum/store":     {"quorum/rpc quorum/state", "broker/meta log/vfs"},
		"quorum/transport": {"quorum/rpc", ""},
		"offline": {
			"handover metadatadir quorum/export quorum/recovery quorum/state quorum/store scram settings " +
				"sharedtree testhook treepath zookeeper",
			"broker/adopt broker/config broker/meta broker/metamove log/logdir log/vfs",
		},
		"sharedtree": {"", "broker/meta"},
	}
}
