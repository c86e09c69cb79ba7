package brokertest

import (
	"path/filepath"

	"gregor/log/vfs/faultfs"
)

const commitLogName = "gregor-commitlog"

// SyncsRecords selects the calls after which records are acknowledged: the syncs of segments and of commit logs. It
// also selects the syncs of a commit log's headers, which happen in the background.
func SyncsRecords(op faultfs.Op) bool {
	return op.Kind == faultfs.Sync && (filepath.Ext(op.Name) == ".log" || filepath.Base(op.Name) == commitLogName)
}

// SyncsRecordsOf is SyncsRecords without the segments of other partitions. If those calls fail, only this partition
// does, since the others sync their own segments.
func SyncsRecordsOf(partition string) func(faultfs.Op) bool {
	return func(op faultfs.Op) bool {
		return SyncsRecords(op) &&
			(filepath.Base(op.Name) == commitLogName || filepath.Base(filepath.Dir(op.Name)) == partition)
	}
}
