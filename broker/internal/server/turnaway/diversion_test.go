package turnaway

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/protocol"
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
			if first, second := d.rejects(req), d.rejects(req); first || second || d.spares(req) {
				t.Errorf("%T: want a diverted response at first", body)
			}
			time.Sleep(directionsTime)
			if !d.rejects(req) {
				t.Errorf("%T: the client can stay", body)
			}
		}
		own := request(0, "", new(kmsg.MetadataRequest))
		own.Conn.SoftwareName = protocol.SoftwareName
		if d.rejects(own) || !d.spares(own) {
			t.Error("gregor's commands cannot ask for the cause")
		}
	})
}

func TestClientThatKeepsComingBackMayReadForAWhile(t *testing.T) {
	for _, unsure := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			d := &Diversion{catalog: replica.NewCatalog(), except: Exceptions{Unsure: unsure}}
			served := func(client string, body kmsg.Request) bool { return d.spares(request(0, client, body)) }
			fetch, metadata := new(kmsg.FetchRequest), new(kmsg.MetadataRequest)
			for i := range triesToRead {
				first, repeated := served("fetches", fetch), served("fetches", fetch)
				if first || repeated || served("asks", metadata) {
					t.Fatalf("try %d is served", i)
				}
				time.Sleep(minPause)
			}
			if served("fetches", fetch) != unsure || served("asks", metadata) != unsure || served("asks", fetch) != unsure {
				t.Errorf("unsure %v: want reads only from a broker that is unsure", unsure)
			}
			if served("fetches", metadata) || served("asks", new(kmsg.ProduceRequest)) || served("new", fetch) {
				t.Error("more is served than the reads of those clients")
			}
			time.Sleep(readTime)
			for range 2 * triesToRead {
				if served("fetches", fetch) {
					t.Fatal("the client is not sent away again")
				}
				time.Sleep(2 * maxPause)
			}
		})
	}
}

// A request without a body is one that is already waiting for its response when the last backup begins.
func TestLastBackupEndsWaitingWritesButNotWhatAStopNeeds(t *testing.T) {
	d := &Diversion{except: Exceptions{allButWrites: true}}
	closes := func(key kmsg.Key) bool { return d.rejects(&wire.Request{Key: key.Int16(), Conn: &wire.ConnInfo{}}) }
	for _, key := range []kmsg.Key{
		kmsg.Produce, kmsg.OffsetCommit, kmsg.DeleteGroups, kmsg.OffsetDelete, kmsg.AlterShareGroupOffsets,
		kmsg.DeleteShareGroupOffsets, kmsg.UpdateFeatures,
	} {
		if !closes(key) {
			t.Errorf("%s can be acknowledged after the last backup has begun", key.Name())
		}
	}
	for _, key := range []kmsg.Key{
		kmsg.Fetch, kmsg.Metadata, kmsg.LeaderAndISR, kmsg.StopReplica, kmsg.UpdateMetadata, kmsg.ControlledShutdown,
		kmsg.AlterPartition, kmsg.AllocateProducerIDs, kmsg.AddPartitionsToTxn, kmsg.WriteTxnMarkers,
		kmsg.WriteShareGroupState, kmsg.ElectLeaders, protocol.QuestionKey, peers.QuorumKey,
	} {
		if closes(key) {
			t.Errorf("key %d (%s) is turned away, although brokers need it while one of them stops", key, key.Name())
		}
	}
}
