package archiver

import (
	"gregor/broker/internal/storage/archive"
	"gregor/internal/invariants"
)

// assertArchived precedes the progress that lets retention delete the first offsets of wanted. It runs only behind
// invariants.Enabled.
func assertArchived(wanted archive.Range, stored *archive.Segment) {
	if stored.From != wanted.From || stored.Next <= wanted.From || stored.Next > wanted.Next {
		invariants.Failf("%s has the offsets %s, but counts for the start of %s", stored.Path(), stored.Range, wanted)
	}
}
