package simulation

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/admin/inventory"
	"gregor/internal/protocol/mirrorapi"
	"gregor/internal/protocol/topickey"
	"gregor/internal/testkit/apptest"
)

// copyTime is how far a sound mirror may be behind: two of its rounds, and the time that one takes.
const copyTime = 12 * time.Second

// ErrMove is the violation of a step of the manual that does not work.
var ErrMove = errors.New("the move does not work")

// link is a mirror of everything between two clusters.
type link struct {
	*world
	from, to *run
}

// moves returns the ways to leave the primary, by name. Each returns the topics that may then have records there which
// the standby lacks.
func moves() map[string]func(*link) (diverging []string) {
	return map[string]func(*link) []string{
		"promote":       (*link).promote,
		"failover":      (*link).failOver,
		"idle-failover": (*link).failOverWithOpenTransaction,
	}
}

// RunMoves takes the application to a standby and back, with a fault on the way there and one on the way back. It must
// be called like RunDrawn.
func RunMoves(o Options) Result {
	o.Application = true
	w := newWorld(o)
	faults := schedule(w.random, passingFaults(), 0)
	sizes := pick(w.random, [][2]int{{1, 1}, {1, 1}, {1, 1}, {1, 1}, {1, 1}, {1, 1}, {1, 3}, {3, 1}})
	primary := w.startWithApplication(sizes[0])

	standby := w.startCluster(sizes[1])
	there := &link{world: w, from: primary, to: standby}
	there.create(false, nil)
	pick(w.random, w.clusters).survive(faults[0])
	there.awaitCopied(nil)
	diverging := moves()[o.Move](there)
	standby.startApplication()

	primary.startNodes()
	w.check(w.app.DenyWrites(w.ctx, primary.addresses(), false))
	back := &link{world: w, from: standby, to: primary}
	back.create(true, diverging)
	back.awaitCopied(diverging)
	pick(w.random, w.clusters).survive(faults[1])
	back.promote()
	primary.startApplication()
	return w.end()
}

// operate repeats a request of the operator to the mirror's cluster, until accept takes its result.
func operate[Out any](l *link, question string, request any, accept func(Out, error) error) {
	l.journal.printf("%s on %v", question, l.to.nodeIDs())
	client := l.app.Operator(l.to.addresses())
	defer client.Close()
	l.await(ErrMove, question, time.Minute, func() error {
		return accept(apptest.Ask[Out](l.ctx, client, question, request))
	})
}

// create discards the diverging topics that cannot be adopted.
func (l *link) create(adopt bool, diverging []string) {
	request := mirrorapi.LinkRequest{
		Link: "other", Source: &mirrorapi.Source{Servers: l.from.addresses().OperatorServers},
		Topics: new(".*"), Groups: new(".*"), ACLs: new(true), Credentials: new(true), Adopt: adopt,
	}
	operate(l, mirrorapi.Create, request, func(plan mirrorapi.Plan, err error) error {
		l.logWarnings(plan.Warnings)
		for _, topic := range diverging {
			if err != nil && strings.Contains(err.Error(), topic) {
				l.discard(topic, err.Error())
			}
		}
		return err
	})
}

// awaitCopied waits until the link has had every record at some moment, and discards the diverging topics that fail.
func (l *link) awaitCopied(diverging []string) {
	l.awaitTopics(func(t mirrorapi.Topic) bool {
		if t.State == mirrorapi.Failed && slices.Contains(diverging, t.Name) {
			l.discard(t.Name, t.Reason)
		}
		return t.State == mirrorapi.Mirroring && t.Reason == "" && t.Lag == 0
	})
}

func (l *link) awaitTopics(ready func(mirrorapi.Topic) bool) {
	operate(l, mirrorapi.Status, mirrorapi.StatusRequest{}, func(report mirrorapi.Report, err error) error {
		if err != nil {
			return err
		}
		status := report.Links[0]
		if len(status.Topics) == 0 || len(status.Pending) > 0 {
			return fmt.Errorf("topics are missing: %+v", status)
		}
		for _, t := range status.Topics {
			if !ready(t) {
				err = fmt.Errorf("%+v", t)
			}
		}
		return err
	})
}

// discard deletes a topic, so that the link copies it anew.
func (l *link) discard(topic, reason string) {
	client := l.app.Operator(l.to.addresses())
	defer client.Close()
	topics := []string{topic}
	if topic == apptest.Reminders {
		topics = append(topics, apptest.Later) // a target cannot be deleted alone
	}
	deleted, err := kadm.NewClient(client).DeleteTopics(l.ctx, topics...)
	l.journal.printf("delete %v, because %s: %v", topics, reason, errors.Join(err, deleted.Error()))
}

func (l *link) logWarnings(warnings []string) {
	for _, warning := range warnings {
		l.journal.printf("warning: %s", warning)
	}
}

// stop ends the link with a promotion or a failover.
func (l *link) stop(question string, move apptest.Move) {
	operate(l, question, mirrorapi.StopRequest{}, func(result mirrorapi.Result, err error) error {
		if len(result.Waiting) > 0 {
			return fmt.Errorf("it waits for %q", result.Waiting)
		}
		l.logWarnings(result.Warnings)
		return err
	})
	l.awaitTopics(func(t mirrorapi.Topic) bool { return t.State == mirrorapi.Promoted })
	move.Flags = []string{inventory.GroupsFlag, inventory.ACLsFlag, inventory.CredentialsFlag}
	l.app.Moved(move)
}

// closeReminders keeps the source from delivering the pending reminders too.
func (l *link) closeReminders() {
	client := l.app.Operator(l.from.addresses())
	defer client.Close()
	closed := []kadm.AlterConfig{{Name: topickey.WriteEnabled, Value: new("false")}}
	l.await(ErrMove, "closing "+apptest.Reminders, time.Minute, func() error {
		results, err := kadm.NewClient(client).AlterTopicConfigs(l.ctx, closed, apptest.Reminders)
		if err != nil {
			return err
		}
		return results[0].Err
	})
}

// promote leaves the source running.
func (l *link) promote() (diverging []string) {
	l.sleep(l.between(0, 5*time.Second))
	l.check(l.app.Stop())
	l.check(l.app.DenyWrites(l.ctx, l.from.addresses(), true))
	l.closeReminders()
	l.stop(mirrorapi.Promote, apptest.Move{Path: inventory.Promote})
	return nil
}

// failOver loses the source in the middle of writes. Its nodes lose contact with the mirror one after the other, so
// some partitions are copied further than others.
func (l *link) failOver() (diverging []string) {
	l.sleep(copyTime)
	copiedUpTo := time.Now().Add(-copyTime)
	for _, n := range l.from.nodes {
		for _, other := range l.to.nodes {
			l.from.rushWriters()
			l.network.Cut(n.name(), other.name())
			l.sleep(l.between(0, 4*time.Second))
		}
	}
	l.from.rushWriters()
	l.from.cutPower(l.from.nodes...)
	l.app.Kill()
	l.network.Heal()
	l.stop(mirrorapi.Failover, apptest.Move{Path: inventory.Failover, CopiedUpTo: copiedUpTo})
	return apptest.Topics()
}

// failOverWithOpenTransaction loses the source when everything has been copied, so nothing may be lost or repeated.
func (l *link) failOverWithOpenTransaction() (diverging []string) {
	l.check(l.app.Hang(l.ctx, apptest.Bank))
	l.app.Kill()
	l.sleep(2*maxPause + copyTime) // the last reminders are delivered meanwhile
	l.from.cutPower(l.from.nodes...)
	l.stop(mirrorapi.Failover, apptest.Move{Path: inventory.Failover})
	return nil
}
