//go:build simulation

package simulation

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/problem"
	"gregor/internal/testkit/apptest"
	"gregor/internal/testkit/seedtest"
)

// onOneBroker returns a run in which something happens to the application on a single broker.
func onOneBroker(happen func(*run)) func(Options) Result {
	return func(o Options) Result {
		o.Application = true
		r := newWorld(o).startWithApplication(1)
		happen(r)
		return r.end()
	}
}

func TestApplicationSurvivesFaultsOfASingleBroker(t *testing.T) {
	for seed := range seedtest.Range(t, 1) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			mustPass(t, onOneBroker(func(r *run) {
				for _, name := range schedule(r.random, faultsOr(passingFaults()), *maxFaults) {
					r.survive(name)
				}
				r.checkApplication()
			}), Options{Seed: seed})
		})
	}
}

func TestHealthTellsOfStuckWork(t *testing.T) {
	hang := func(group string) func(*run) {
		return func(r *run) {
			r.sleep(30 * time.Second) // for the coordinator to learn how often the group commits
			r.check(r.app.Hang(r.ctx, group))
			r.sleep(time.Minute) // and to see a record arrive
		}
	}
	closeTopic := func(topic string) func(*run) {
		return func(r *run) {
			client := r.app.Operator(r.addresses())
			defer client.Close()
			closed := map[string]string{"gregor.write.enabled": "false"}
			r.check(apptest.Configure(r.ctx, client, kmsg.ConfigResourceTypeTopic, topic, closed))
		}
	}
	loseStore := func(r *run) {
		r.sleep(2 * time.Minute) // for records to leave the disk
		r.store.SetFaults(failAll)
	}
	tests := []struct {
		name  string
		cause func(*run)
		want  error
		kind  problem.Kind
	}{
		{"a classic member hangs", hang(apptest.ClassicGroup), apptest.ErrGroups, problem.GroupStuck},
		{"a consumer hangs", hang(apptest.ConsumerGroup), apptest.ErrGroups, problem.GroupStuck},
		{"a transaction hangs", hang(apptest.Bank), apptest.ErrGroups, problem.GroupStuck},
		{"a worker hangs", hang(apptest.Workers), apptest.ErrJobs, problem.GroupSlow},
		{"dead letters are refused", closeTopic(apptest.DeadLetters), apptest.ErrJobs, problem.DeadLettersWaiting},
		{"reminders are refused", closeTopic(apptest.Reminders), apptest.ErrReminders, problem.DeliveryStalled},
		{"the disk is full", func(r *run) { r.nodes[0].disk.fill() }, apptest.ErrWrites, problem.WritesStopped},
		{"the store fails", loseStore, apptest.ErrTransfers, problem.RemoteStoreUnavailable},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			result := simulate(t, onOneBroker(func(r *run) {
				test.cause(r)
				r.sleep(30 * time.Second)
				r.checkApplication()
			}), Options{Seed: seedtest.One(t)})
			if !errors.Is(result.Violation, test.want) || !result.Reported.Has(test.kind) {
				t.Errorf("got the violation %v, want %q and the problem %s", result.Violation, test.want, test.kind.Name)
			}
		})
	}
}
