package diskspace

import "context"

// Round does what the goroutine does at a tick. The guard must have been stopped.
func (g *Guard) Round(ctx context.Context) {
	for _, d := range g.disks {
		usage, m := d.measure()
		d.makeRoom(ctx, usage, m)
	}
}
