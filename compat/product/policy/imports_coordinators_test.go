package policy

// coordinatorImports has the rows for the packages below broker/internal that serve groups and transactions.
func coordinatorImports() map[string]internalRow {
	return map[string]internalRow{
		"groups": {
			"api assignor cluster consumergroup coordinator groupconfig grouprecord kafkaerr lag progress " +
				"rebalancelog replica sharecoordinator sharegroup sharestate transactions",
			"broker/config broker/controller broker/group broker/txn log log/batch log/producer wire",
		},
		"transactions": {
			"api cluster coordinator kafkaerr loglimit replica",
			"broker/config broker/controller broker/peers broker/twophase broker/txn log/batch log/producer wire",
		},
		"coordinator": {
			"api cluster kafkaerr listeners loglimit replica",
			"broker/controller log log/batch wire",
		},

		// Consumer groups and share groups. The first six have no I/O.
		"assignor":       {"", ""},
		"grouprecord":    {"assignor", "broker/group"},
		"consumergroup":  {"assignor grouprecord kafkaerr rebalancelog", "broker/config broker/group"},
		"sharegroup":     {"assignor grouprecord kafkaerr rebalancelog", "broker/config broker/group"},
		"sharestate":     {"", ""},
		"sharepartition": {"kafkaerr sharestate", ""},
		"sharesession":   {"kafkaerr", "wire"},
		"groupconfig":    {"features groupnode kafkaerr", "broker/config"},
		"groupnode":      {"", "broker/meta"},
		"sharecoordinator": {
			"api cluster coordinator kafkaerr loglimit replica sharestate",
			"broker/config broker/controller broker/meta log/batch wire",
		},
		"sharefetch": {
			"api deadletter groupconfig kafkaerr leaderhint listeners loglimit replica " +
				"sharecoordinator sharepartition sharesession sharestate syncbarrier",
			"broker/config broker/quota log wire",
		},
		"deadletter": {
			"api cluster duetime groupconfig groupnode kafkaerr loglimit produce replica sharepartition sharestate",
			"broker/config broker/controller log log/batch",
		},
	}
}
