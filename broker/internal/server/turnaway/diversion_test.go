package turnaway

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/replication/replica"
	"gregor/broker/peers"
	"gregor/wire"
)

func request(conn uint64, client string, body kmsg.Request) *wire.Request {
	return &wire.Request{Key: body.Key(), ClientID: client, Body: body, Conn: &wire.ConnInfo{ID: conn}}
}

func TestConnectionMayAskWhereToGoOnlyForAMoment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &Diversion{catalog: replica.NewCatalog()}
		for conn, body := range []kmsg.Request{new(kmsg.MetadataRequest), new(kmsg.FindCoordinatorRequest)} {
			req := request(uint64(conn), "app", body)
			if d.rejects(req) || d.rejects(req) || d.spares(req) {
				t.Errorf("%T: want a diverted response at first", body)
			}
			time.Sleep(directionsTime)
			if !d.rejects(req) {
				t.Errorf("%T: the client can stay", body)
			}
		}
		own := request(0, "", new(kmsg.MetadataRequest))
		own.Conn.SoftwareName = peers.SoftwareName
		if d.rejects(own) || !d.spares(own) {
			t.Error("gregor's commands cannot ask for the cause")
		}
	})
}

func TestClientThatComesBackMayReadInTurns(t *testing.T) {
	for _, unsure := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			d := &Diversion{catalog: replica.NewCatalog(), except: Exceptions{Unsure: unsure}}
			for i, step := range []struct {
				after time.Duration
				reads bool
			}{
				{0, false}, {turnTime / 2, false}, {turnTime / 2, true}, {turnTime / 2, true}, {turnTime / 2, false},
				{returnTime, true}, {returnTime, false}, {2 * returnTime, false},
			} {
				time.Sleep(step.after)
				if got := !d.rejects(request(uint64(i), "app", new(kmsg.FetchRequest))); got != (step.reads && unsure) {
					t.Errorf("unsure %v, step %d: served %v", unsure, i, got)
				}
				for _, write := range []kmsg.Request{new(kmsg.ProduceRequest), new(kmsg.JoinGroupRequest)} {
					if !d.rejects(request(uint64(i), "app", write)) {
						t.Errorf("step %d: %T is served", i, write)
					}
				}
				if !d.rejects(request(uint64(i), string(rune('a'+i)), new(kmsg.FetchRequest))) {
					t.Errorf("step %d: a new client is served", i)
				}
			}
		})
	}
}
