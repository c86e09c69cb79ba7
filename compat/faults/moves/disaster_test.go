package moves

import (
	"fmt"
	"math/rand/v2"
	"os"
	"testing"
	"time"

	"gregor/compat/deps"
	"gregor/compat/internal/long"
	"gregor/compat/internal/poll"
	"gregor/compat/internal/seaweed"
	"gregor/internal/admin/inventory"
	"gregor/internal/protocol"
	"gregor/internal/testkit/apptest"
)

func TestBrokerLosesItsDisk(t *testing.T) { loseAllDisks(t, 1, 1) }

func TestClusterLosesAllDisksAgainAndAgain(t *testing.T) {
	long.Only(t)
	loseAllDisks(t, 3, 3)
}

// loseAllDisks destroys a site under the application at a random moment, and restores it from S3 on other addresses.
func loseAllDisks(t *testing.T, nodes, times int) {
	t.Parallel()
	app := newApplication(t)
	bucket := app.startS3()
	s := app.newSiteOn(bucket, nodes).start()
	app.begin(s)
	random := rand.New(rand.NewPCG(app.options.Seed, 0))
	for range times {
		s.awaitMoment(time.Now())
		time.Sleep(time.Duration(random.Int64N(int64(6 * time.Second))))
		promised := s.awaitMoment(time.Time{})
		for i, node := range s.nodes {
			node.Kill(t)
			app.must(os.RemoveAll(s.dirs[i]))
		}
		app.Kill()

		s = app.newSiteOn(bucket, nodes)
		app.requireNotices(inventory.RestoreMoment, s.restore())
		app.Moved(apptest.Move{Path: inventory.RestoreMoment, CopiedUpTo: promised, OneMoment: true})
		app.resume(s.start())
	}
	t.Logf("%+v", app.Totals())
}

// startS3 starts SeaweedFS, and returns the URL of a bucket there.
func (a *application) startS3() string {
	weed, err := deps.SeaweedFS(a.t.Context())
	a.must(err)
	server, err := seaweed.Start(a.t.Context(), weed, a.t.TempDir())
	a.must(err)
	a.t.Cleanup(server.Stop)
	a.env = server.Env()
	return seaweed.URL(server.Addr, "prod")
}

// awaitMoment returns the newest moment that the site calls restorable, once that is after a time.
func (s *site) awaitMoment(after time.Time) time.Time {
	client := s.app.Operator(s.Cluster)
	defer client.Close()
	var status protocol.BackupStatus
	poll.Until(s.app.t, hangLimit, func() (err error) {
		status, err = apptest.Ask[protocol.BackupStatus](s.app.t.Context(), client, string(protocol.DescribeBackup), struct{}{})
		if err == nil && !status.Newest.After(after) {
			return fmt.Errorf("the backup is at %+v", status)
		}
		return err
	})
	return status.Newest
}

// restore fills the first of one or three nodes, and returns the report.
func (s *site) restore() string {
	first := s.joined()[0]
	args := append([]string{"restore", s.bucket, "--config", first.File, "--force", "--yes"}, first.Flags...)
	if len(s.configs) > 1 {
		args = append(args, "--node-ids", "1,2,3")
	}
	return s.app.command(args...)
}
