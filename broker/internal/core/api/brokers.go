package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/peers"
	"gregor/internal/protocol"
	"gregor/internal/protocol/traits"
)

// RecognizeBrokers makes the router tell the other brokers of a cluster from clients. isPeer reports whether an id is
// that of another live broker. It must not be called once requests are being served.
func (r *Router) RecognizeBrokers(isPeer func(id int32) bool) { r.isPeer = isPeer }

// fromBroker is the one rule for Request.FromBroker: the sender says that it is a broker, and has CLUSTER_ACTION.
// Without an authorizer any client can say so, but it could remove its quota just as well.
func (r *Router) fromBroker(req Request) bool {
	if req.loggingIn() {
		return false
	}
	if req.Principal == (Principal{}) {
		return true // this broker itself, through package relay
	}
	return r.isPeer != nil && r.claimsToBeBroker(req) && req.May(ClusterAction, Cluster())
}

// claimsToBeBroker recognizes a gregor by its software. Apache Kafka names itself as its clients do, so it is
// recognized by the requests that only brokers send.
func (r *Router) claimsToBeBroker(req Request) bool {
	if c := req.Conn; c != nil && c.SoftwareVersion == protocol.BrokerSoftwareVersion && c.SoftwareName == protocol.SoftwareName {
		return true
	}
	switch body := req.Body.(type) {
	case *kmsg.FetchRequest:
		if body.Version >= 15 {
			return r.isPeer(body.ReplicaState.ID)
		}
		return body.Version >= 4 && r.isPeer(body.ReplicaID) // some older consumers leave the replica id at 0
	case *kmsg.OffsetForLeaderEpochRequest:
		return body.Version >= 3 && r.isPeer(body.ReplicaID)
	case *kmsg.AddPartitionsToTxnRequest:
		return body.Version >= 4
	}
	switch kmsg.Key(req.Key) {
	case kmsg.WriteTxnMarkers, peers.QuorumKey: // operators send the first one too, to abort a transaction
		return true
	}
	return traits.PurposeOf(req.Key) == traits.OfBrokers
}
