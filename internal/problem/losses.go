package problem

// Logs that have lost their ends.
var (
	// RecordsLost means that a partition may have lost its newest records in the last day, as in an unclean election.
	// Symptom: records.
	// Fix: produce them again, or restore them if the message names a restore point; then run `gregor repair`.
	RecordsLost = Kind{
		Name: "records_lost", Impact: AtRisk, DataMissing: true, Page: "reference/lost-records.md",
	}
)
