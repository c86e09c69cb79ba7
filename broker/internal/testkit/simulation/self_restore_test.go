//go:build simulation

package simulation

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"gregor/internal/admin/inventory"
	"gregor/internal/testkit/apptest"
	"gregor/internal/testkit/seedtest"
)

// stopAmidWork stops a single broker cleanly, often while a transaction is open.
func stopAmidWork(r *run) {
	r.app.Rush()
	r.sleep(r.between(0, 20*time.Millisecond))
	r.shutDown(r.nodes[0])
}

// crashAheadOfTheBackup kills a single broker whose clients have read records that the backup lacks.
func crashAheadOfTheBackup(r *run) {
	promised := r.awaitBackup()
	r.store.SetFaults(failAll)
	r.sleep(r.between(5*time.Second, 20*time.Second))
	r.app.Rush()
	r.sleep(r.between(0, 20*time.Millisecond))
	r.kill(r.nodes[0])
	r.sleep(time.Second) // for the responses that are under way
	r.responses.Forget() // the restore takes back the last writes
	r.app.Moved(apptest.Move{Path: inventory.RestoreMoment, CopiedUpTo: promised, OneMoment: true})
}

func TestApplicationStaysUpThroughASelfRestore(t *testing.T) {
	tests := []struct {
		name string
		end  func(*run)
		// franz-go and the application get over these errors, which end other clients.
		fatal string
	}{
		{"stop", stopAmidWork, "GROUP_ID_NOT_FOUND|OFFSET_OUT_OF_RANGE|INVALID_PRODUCER_ID_MAPPING|OUT_OF_ORDER|lost records"},
		{"crash", crashAheadOfTheBackup, "GROUP_ID_NOT_FOUND|OFFSET_OUT_OF_RANGE"},
	}
	for seed := range seedtest.Range(t, 1) {
		for _, test := range tests {
			t.Run(fmt.Sprint("seed=", seed, "/", test.name), func(t *testing.T) {
				result := simulate(t, onOneBroker(func(r *run) {
					for i := 0; i < 2 && r.sleep(r.between(time.Second, 10*time.Second)); i++ {
						test.end(r)
						r.restoreItself(r.nodes[0])
						r.checkApplication()
					}
				}), Options{Seed: seed})
				if line := regexp.MustCompile(`.*app\.\w+: .*(` + test.fatal + `).*`).FindString(result.Log); line != "" {
					t.Errorf("a client has got an error: %s", line)
				}
				if result.Violation != nil || t.Failed() {
					report(t, seed, result)
				}
			})
		}
	}
}
