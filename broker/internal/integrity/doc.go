// Package integrity is the area that notices missing or damaged records, and repairs them from other replicas. Package
// gregor/log checks one log against the evidence on its own disk, in the files damage_*.go. This area compares it with
// the metadata and with the other replicas. See docs/design/integrity.md.
//
//	repair    keeps a replica that has lost records from being elected, and has it rebuilt
//	scrub     reads stored segments in the background, and patches damage from other replicas
//	ledger    protects records from metadata that is older than the logs
//	vanished  notices files and directories that disappear while they are in use
//	setaside  lists the records that were set aside, and reports logs that may be the only copy
//
// These act together with replication, so replication/integration tests them in running brokers.
package integrity
