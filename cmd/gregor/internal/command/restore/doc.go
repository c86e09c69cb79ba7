// Package restore implements "gregor restore" and "gregor recall", which both fill a disk from the bucket.
package restore
