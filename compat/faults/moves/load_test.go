package moves

import (
	"math/rand/v2"
	"testing"
	"time"

	"gregor/compat/internal/long"
	"gregor/internal/testkit/apptest"
)

// The faults follow each other without a pause, so they meet clients that are still recovering from the last one.
func TestEveryGroupCatchesUpAfterFaultsUnderLoad(t *testing.T) {
	long.Only(t)
	app := newApplication(t, func(o *apptest.Options) { o.Batch = 100 })
	s := app.newSite(1).start()
	app.begin(s)
	random := rand.New(rand.NewPCG(app.options.Seed, 0))
	for began := time.Now(); time.Since(began) < 2*time.Minute; {
		app.DropResponses(random.IntN(2) == 0)
		time.Sleep(time.Duration(random.Int64N(int64(5 * time.Second))))
		if random.IntN(2) == 0 {
			s.nodes[0].Kill(t)
		} else {
			s.nodes[0].Stop(t)
		}
		s.nodes[0].Up(t)
	}
	app.DropResponses(false)
	app.check()
	t.Logf("%+v", app.Totals())
}
