package policy

// operationsImports has the rows for watermarks, archives, lookup by key and delayed delivery.
func operationsImports() map[string]internalRow {
	return map[string]internalRow{
		"committed": {"", "log log/batch"},
		"diskspace": {"api maintenance replica", "broker/config log log/vfs"},
		"duetime":   {"", "broker/config log/batch"},
		"schedule":  {"", ""},
	}
}
