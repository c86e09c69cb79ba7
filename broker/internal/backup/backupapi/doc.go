// Package backupapi answers what the commands ask about the backup: its status, whether its objects are there, and the
// restore of one topic with the positions of its readers. It only reads the store, so users need no credentials for that.
//
// Locks: Service.mu, a leaf.
//
// Goroutines: one for each task, until it is done, its command stops asking, or Service.Stop.
package backupapi
