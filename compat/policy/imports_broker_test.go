package policy

// brokerImports has the rows of mayImport for the broker.
func brokerImports() map[string][]string {
	return map[string][]string{
		"broker": {"broker", "wire", "log"},
		// Parts of the broker see neither sockets nor files unless they are named here.
		"broker/":      {"broker/"},
		"broker/kraft": {"broker/", "log/batch", "log/vfs"}, // reads and writes files of Kafka's metadata
		"broker/adopt": {"broker/", "log"},                  // looks into data directories

		"broker/internal/handover": {"broker/config", "broker/kraft", "log/logdir", "log/vfs"},
		"broker/internal/textfile": {},
		"broker/internal/api": {
			"broker/quota", "wire",
		},
		"broker/internal/cluster": {
			"broker/meta", "broker/peers",
		},
		"broker/internal/kafkaerr": {
			"broker/controller", "broker/meta", "log", "log/batch", "log/logdir", "log/producer",
		},
		"broker/internal/loglimit": {},
		"broker/internal/replica": {
			"broker/config", "broker/controller", "broker/internal/cluster", "broker/internal/loglimit", "log",
			"log/logdir",
		},
		"broker/internal/kafkatest": {
			"log/batch",
		},
		"broker/internal/brokertest": {
			"broker", "broker/controller", "broker/internal/cluster", "broker/internal/kafkatest",
			"broker/internal/replica", "broker/internal/testhook", "broker/meta", "log/vfs", "log/vfs/faultfs",
		},
		"broker/internal/testhook": {},
	}
}

// brokerForbiddenImports has the rows of mustNotImport for the broker.
func brokerForbiddenImports() map[string][]string {
	return map[string][]string{
		"broker/": {"net", "net/http", "os/exec"},
		// These open connections.
		"broker/internal/kafkatest": {"net/http", "os/exec"},
		"broker/peers":              {"net/http", "os/exec"},
		"broker/meta/zk":            {"net/http", "os/exec"},
	}
}
