package policy

// operationsImports has the rows for watermarks, archives, lookup by key and delayed delivery.
func operationsImports() map[string]internalRow {
	return map[string]internalRow{
		"archive":   {"", "log log/batch log/vfs"},
		"archiver":  {"archive loglimit maintenance replica", "broker/config broker/controller log log/vfs"},
		"committed": {"", "log log/batch"},
		"delivery": {
			"api cluster committed deliverystate duetime kafkaerr loglimit partitioner produce relay replica " +
				"timetable",
			"broker/config broker/controller log log/batch",
		},
		"deliverystate": {
			"api coordinator kafkaerr relay replica",
			"broker/config broker/controller broker/meta log/batch",
		},
		"diskspace":   {"api maintenance replica", "broker/config log log/vfs"},
		"duetime":     {"", "broker/config log/batch"},
		"keyindex":    {"committed replica", "log log/batch log/vfs"},
		"partitioner": {"", ""},
		"schedule":    {"", ""},
		"timetable":   {"", ""},
	}
}
