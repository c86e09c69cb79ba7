package streamsgroup

import (
	"fmt"
	"testing"
	"time"
)

// scaleOut lets a group of one member, with standby tasks and endpoints, grow to n members with 20 active tasks each.
func scaleOut(t testing.TB, n int) (f *fixture, clients []*client, rounds int) {
	f = newFixture(t, int32(10*n))
	f.settings.AssignmentInterval, f.settings.StandbyReplicas = time.Second, 1
	for i := range n {
		clients = append(clients, &client{id: fmt.Sprint("m", i), process: fmt.Sprint("p", i), serves: true})
		f.beat(clients[i])
	}
	f.wait(time.Second)
	rounds = f.settle(clients...)
	f.settle(clients...) // everyone hears of the last endpoints
	return f, clients, rounds
}

func TestLargeGroupSettlesInOneRoundAndThenIdles(t *testing.T) {
	f, clients, rounds := scaleOut(t, 100)
	f.equal("rounds", rounds, 1)
	written, r := f.written, clients[0].request()
	if n := testing.AllocsPerRun(100, func() { f.send(r) }); n > 4 {
		t.Errorf("a steady heartbeat makes %v allocations", n)
	}
	f.equal("records", f.written, written)
}

func BenchmarkGroup(b *testing.B) {
	for _, n := range []int{100, 1000} {
		b.Run(fmt.Sprintf("settle/members=%d", n), func(b *testing.B) {
			for b.Loop() {
				scaleOut(b, n)
			}
		})
		b.Run(fmt.Sprintf("heartbeat/members=%d", n), func(b *testing.B) {
			f, clients, _ := scaleOut(b, n)
			r := clients[0].request()
			for b.Loop() {
				f.send(r)
			}
		})
	}
}
