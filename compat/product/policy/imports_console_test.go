package policy

// consoleImports has the rows for the pages and the HTTP API. They reach the broker through the views.
func consoleImports() map[string]internalRow {
	return map[string]internalRow{
		"console": {
			"api audit console/clientweb console/groupweb console/login console/openapi console/overviewweb " +
				"console/recordweb console/topicweb console/txnweb console/ui console/web headerlimit loglimit " +
				"relay scram tlsconfig",
			"broker/config internal/budget",
		},
		"console/clientweb": {"console/ui console/web inspect/clientview", ""},
		"console/groupweb": {
			"console/ui console/web inspect/groupexplain inspect/groupview inspect/history inspect/listing " +
				"inspect/prose relay",
			"",
		},
		"console/login":   {"audit console/ui console/web relay scram", ""},
		"console/openapi": {"console/web", ""},
		"console/overviewweb": {
			"console/ui console/web inspect/brokerview inspect/groupexplain inspect/history inspect/listing " +
				"inspect/shell inspect/topicview inspect/txnview relay",
			"",
		},
		"console/recordweb": {"committed console/ui console/web inspect/recordview kafkaerr", "internal/recordjson log/batch"},
		"console/topicweb":  {"console/ui console/web inspect/history inspect/topicview relay", ""},
		"console/txnweb":    {"console/ui console/web inspect/txnview", ""},
		"console/ui":        {"console/web inspect/shell relay", ""},
		"console/web":       {"inspect/listing kafkaerr relay", "internal/budget"},
		"console/webtest":   {"brokertest certtest kafkatest scram", "broker/config"},
		"headerlimit":       {"", "internal/budget"},
	}
}

// viewImports has the rows for the packages that answer questions about the broker. They know nothing of HTTP.
func viewImports() map[string]internalRow {
	return map[string]internalRow{
		"inspect": {
			"archiver audit cluster delivery diskspace groups health inspect/brokerview inspect/clientview " +
				"inspect/groupexplain inspect/groupview inspect/history inspect/recordview inspect/topicview " +
				"inspect/txnview keyindex listeners maintenance quorum/roster relay replica transactions",
			"broker/config broker/quota log/logdir log/vfs wire",
		},
		"inspect/brokerview": {
			"api diskspace health inspect/history inspect/prose listeners quorum/roster relay replica",
			"broker/meta log/logdir",
		},
		"inspect/clientview": {"api inspect/listing relay", "broker/peers wire"},
		"inspect/groupexplain": {
			"api groups inspect/groupview inspect/prose inspect/txnview kafkaerr lag progress rebalancelog " +
				"relay replica",
			"broker/group log log/batch",
		},
		"inspect/groupview": {
			"api cluster coordinator groups inspect/history inspect/listing inspect/prose kafkaerr lag relay " +
				"replica sharestate",
			"broker/config",
		},
		"inspect/history": {"api kafkaerr relay replica", "log/commit log/vfs"},
		"inspect/listing": {"kafkaerr", ""},
		"inspect/prose":   {"", ""},
		"inspect/recordview": {
			"api audit cluster committed inspect/prose kafkaerr keyindex partitioner relay replica",
			"broker/quota log log/batch",
		},
		"inspect/shell": {"", ""},
		"inspect/topicview": {
			"api archiver cluster delivery inspect/history inspect/listing inspect/prose inspect/txnview " +
				"kafkaerr maintenance relay replica",
			"broker/config broker/controller log",
		},
		"inspect/txnview": {
			"api coordinator inspect/listing inspect/prose inspect/shell kafkaerr relay replica transactions",
			"broker/txn log",
		},
		"progress":                   {"", ""},
		"rebalancelog":               {"", ""},
		"rebalancelog/rebalancetest": {"rebalancelog", ""},
		"relay":                      {"api cluster kafkaerr", "broker/peers broker/quota wire"},
	}
}
