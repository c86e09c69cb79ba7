package policy

// commandImports has the rows of mayImport for cmd.
func commandImports() map[string][]string {
	const cli = "cmd/gregor/internal/"
	return map[string][]string{
		"cmd": {"broker", "cmd/gregor/internal"},

		cli + "acl":          {cli + "admin", cli + "terminal", cli + "usage"},
		cli + "admin":        {cli + "connect", cli + "interrupt", cli + "terminal"},
		cli + "clientconfig": {"broker", "broker/config", cli + "usage"},
		cli + "clitest":      {"broker", "broker/config", cli + "terminal"},
		cli + "cluster": {
			cli + "admin", cli + "connect", cli + "inventory", cli + "placement", cli + "question", cli + "reassign",
			cli + "terminal", cli + "topology", cli + "usage",
		},
		cli + "configs": {"broker/config", cli + "admin", cli + "connect", cli + "terminal", cli + "usage"},
		cli + "connect": {cli + "clientconfig", cli + "usage"},
		cli + "consume": {
			cli + "admin", cli + "connect", cli + "interrupt", cli + "position", cli + "recordio", cli + "terminal",
			cli + "usage",
			"log/batch", // for its tests
		},
		cli + "control": {},
		cli + "group": {
			cli + "admin", cli + "connect", cli + "inventory", cli + "position", cli + "terminal",
			cli + "usage",
		},
		cli + "health": {
			cli + "admin", cli + "connect", cli + "question", cli + "terminal", cli + "topology", cli + "usage",
		},
		cli + "interrupt":  {},
		cli + "inventory":  {cli + "admin", cli + "connect", cli + "position", cli + "terminal"},
		cli + "kafkaenv":   {"broker/config"},
		cli + "partitions": {"broker/config", cli + "admin", cli + "connect", cli + "terminal", cli + "usage"},
		cli + "perf": {
			cli + "connect", cli + "consume", cli + "interrupt", cli + "position", cli + "produce", cli + "progress",
			cli + "terminal", cli + "usage",
		},
		cli + "placement": {},
		cli + "position":  {"broker/config"},
		cli + "produce": {
			cli + "connect", cli + "interrupt", cli + "recordio", cli + "terminal", cli + "usage",
			cli + "consume", // for its tests
		},
		cli + "progress": {cli + "terminal"},
		cli + "reassign": {cli + "admin", cli + "placement", cli + "progress", cli + "terminal", cli + "topology"},
		cli + "recordio": {"internal/recordjson", cli + "terminal"},
		cli + "segments": {"log", "log/batch", cli + "progress", cli + "recordio", cli + "terminal", cli + "usage"},
		cli + "stats":    {cli + "admin", cli + "connect", cli + "inventory", cli + "terminal", cli + "usage"},
		cli + "terminal": {},
		cli + "topic": {
			cli + "admin", cli + "configs", cli + "connect", cli + "inventory", cli + "position",
			cli + "terminal", cli + "usage",
		},
		cli + "topology": {cli + "admin", cli + "placement"},
		cli + "txn":      {cli + "admin", cli + "inventory", cli + "terminal", cli + "usage"},
		cli + "usage":    {},

		cli + "explain": {
			cli + "admin", cli + "connect", cli + "inventory", cli + "question", cli + "terminal", cli + "usage",
			"broker/config", "broker/peers", "wire", // for its tests
		},
		cli + "find": {
			cli + "admin", cli + "connect", cli + "position", cli + "progress", cli + "question", cli + "recordio",
			cli + "terminal", cli + "usage",
		},
		cli + "archives": {
			"broker", "log/batch", cli + "admin", cli + "position", cli + "recordio", cli + "segments",
			cli + "terminal", cli + "usage",
			cli + "connect", cli + "consume", // for its tests
		},
		cli + "question": {"broker/peers", cli + "admin", cli + "terminal"},

		cli + "password": {cli + "terminal"},
		cli + "pki":      {},
		cli + "security": {"broker", "broker/config", cli + "password", cli + "pki", cli + "terminal", cli + "usage"},
		cli + "user":     {"broker", "log/logdir", cli + "admin", cli + "password", cli + "terminal", cli + "usage"},
	}
}
