package moves

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/compat/internal/long"
	"gregor/compat/internal/poll"
	"gregor/internal/admin/inventory"
	"gregor/internal/testkit/apptest"
)

// link is a mirror of everything between two sites.
type link struct {
	from, to *site
	source   string // the client file of the other site
	flags    []string
	output   string
}

func newLink(from, to *site, more ...string) *link {
	l := &link{
		from: from, to: to,
		source: to.app.writeProperties(map[string]string{"bootstrap.servers": strings.Join(from.OperatorServers, ",")}),
		flags:  append([]string{"--topics", ".*", "--groups", ".*", "--acls"}, more...),
	}
	if !from.Kafka {
		l.flags = append(l.flags, "--credentials")
	}
	l.output = to.command(append([]string{"mirror", "create", "other", "--source", l.source}, l.flags...)...)
	to.command("mirror", "status", "--wait", hangLimit.String())
	return l
}

// promote moves the running application.
func (l *link) promote() {
	app := l.to.app
	app.must(app.Stop())
	path := inventory.FromKafka
	if !l.from.Kafka {
		path = inventory.Promote
		l.from.command("partitions", "close", apptest.Reminders) // or the source would deliver the pending ones too
	}
	l.output += l.to.command("mirror", "promote", "--yes", "--quiet-period", "300ms", "--wait", hangLimit.String())
	app.moved(path, l.output, l.flags...)
}

// awaitRound waits until the link has copied the progress of groups once more.
func (l *link) awaitRound() {
	began := time.Now()
	poll.Until(l.to.app.t, hangLimit, func() error {
		var status struct {
			Links []struct {
				Age int64 `json:"offsets_age_ms"`
			}
		}
		waited := time.Since(began).Milliseconds()
		output := l.to.command("mirror", "status", "--format", "json")
		l.to.app.must(json.NewDecoder(strings.NewReader(output)).Decode(&status))
		if age := status.Links[0].Age; age < 0 || age >= waited {
			return fmt.Errorf("the offsets are %d ms old", age)
		}
		return nil
	})
}

// awaitEmptyGroups waits for the sessions of killed members to expire.
func (s *site) awaitEmptyGroups() {
	client := s.app.Operator(s.Cluster)
	defer client.Close()
	poll.Until(s.app.t, hangLimit, func() error {
		groups, err := kadm.NewClient(client).ListGroups(s.app.t.Context())
		for _, g := range groups {
			if g.State != "Empty" {
				return fmt.Errorf("group %s is %s", g.Group, g.State)
			}
		}
		return err
	})
}

func TestPromoteAndTheWayBack(t *testing.T) {
	t.Parallel()
	app := newApplication(t)
	primary, standby := app.newSite(1).start(), app.newSite(1).start()
	app.begin(primary)
	newLink(primary, standby).promote()
	app.resume(standby)
	newLink(standby, primary, "--adopt").promote()
	app.resume(primary)
}

func TestFailoverWithAnOpenTransactionAndTheWayBack(t *testing.T) {
	t.Parallel()
	app := newApplication(t)
	primary, standby := app.newSite(1).start(), app.newSite(1).start()
	app.begin(primary)
	l := newLink(primary, standby)
	app.must(app.Hang(t.Context(), apptest.Bank))
	app.Kill()
	l.awaitRound() // which may have begun earlier
	l.awaitRound()
	primary.nodes.Kill(t)

	output := l.output + standby.command("mirror", "failover", "--dry-run")
	standby.command("mirror", "failover", "--yes")
	app.moved(inventory.Failover, output, l.flags...)
	app.resume(standby)

	back := newLink(standby, primary.start(), "--adopt")
	primary.awaitEmptyGroups()
	back.promote()
	app.resume(primary)
}

func TestPromoteFromKafkaAndCopyBack(t *testing.T) {
	long.Only(t)
	t.Parallel()
	kafka, _ := exportToKafka(t)
	app := kafka.app
	ours := app.newSite(1).start()
	l := newLink(kafka, ours)
	l.promote()
	app.must(app.Install(t.Context(), ours.Cluster)) // for the user, and the settings that Kafka does not show
	app.resume(ours)

	app.must(app.Stop())
	ours.command("partitions", "close", apptest.Reminders) // a delivery during the copy would fail it
	app.moved(inventory.CopyBack, ours.command("mirror", "copy-back", "--source", l.source, "--yes"))
	app.resume(kafka)
}
