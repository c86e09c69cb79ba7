package fetch

import (
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/protocol"
	"gregor/wire"
)

func TestFollowerEndsItsWaitAndKeepsItsSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newLeader(t)
		b.elect("r", 0, 2, 0, 1, 0, 1)
		follower := b.openSession(1, 3).send(time.Minute)
		session := follower.request.SessionID
		hurryAs := func(replicaID int32) {
			r := b.newClient(follower.request.Version, replicaID).request
			r.SessionID, r.SessionEpoch = session, protocol.HurryEpoch
			b.handler.handle(t.Context(), b.router.Identify(&wire.Request{Version: r.Version, Body: &r, Conn: new(wire.ConnInfo)}))
		}
		if hurryAs(consumerID); follower.receive() != nil {
			t.Fatal("a consumer has ended the follower's wait")
		}
		hurryAs(1)
		wantRecords(t, follower.receive())
		hurryAs(1) // too late
		if resp := follower.send(time.Minute).receive(); resp != nil || follower.request.SessionID != session {
			t.Errorf("the next fetch of session %d does not wait: %+v", follower.request.SessionID, resp)
		}
		if follower.reply.Pending.Cancel(); len(b.handler.parked.bySession) > 0 {
			t.Error("a fetch that has ended is still parked")
		}
	})
}
