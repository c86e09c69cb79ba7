package diskspace

import "context"

// Only the tests of the area use this file. They run in a package of their own, so it cannot be an export_test.go.

// Round does what the goroutine does at a tick. The guard must have been stopped.
func (g *Guard) Round(ctx context.Context) {
	for _, d := range g.disks {
		d.round(ctx)
	}
}
