// Package tierlog is the contract between package log and the broker for a log whose oldest records are only in a
// remote store. Log.Tier returns its entry point.
//
// Such a log has two start offsets. Log.StartOffset is that of both tiers, which clients see and below which records
// are deleted everywhere. The local start is the first offset on this disk, and differs from replica to replica.
package tierlog
