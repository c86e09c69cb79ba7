// Package restore implements "gregor backup restore" and "gregor data recall", which both fill a disk from the bucket.
package restore
