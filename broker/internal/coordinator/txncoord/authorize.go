package txncoord

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/server/twophase"
	"gregor/internal/config/systemtopic"
)

// authorizeProducer checks the right to run the transactions of an id.
func authorizeProducer(req api.Request, id string) *kerr.Error {
	return kafkaerr.Of(req.Check(api.Write, api.TransactionalID(id)))
}

// authorizeTopic checks the right of a client to add a topic to its transaction. As in Kafka, nobody has it for
// internal topics: the partition of a group is added by AddOffsetsToTxn, which checks the right to the group.
func authorizeTopic(req api.Request, name string) *kerr.Error {
	if systemtopic.IsInternal(name) {
		return kerr.TopicAuthorizationFailed
	}
	return kafkaerr.Of(req.Check(api.Write, api.Topic(name)))
}

// authorizeInit checks the rights for InitProducerId. Whoever may write to some topic may do so idempotently (KIP-679).
func authorizeInit(req api.Request, r *twophase.Request) *kerr.Error {
	if r.TransactionalID == nil {
		if req.MayWriteSomeTopic() {
			return nil
		}
		return kafkaerr.Of(req.Check(api.IdempotentWrite, api.Cluster()))
	}
	if err := authorizeProducer(req, *r.TransactionalID); err != nil || !r.Enable2PC {
		return err
	}
	return kafkaerr.Of(req.Check(api.TwoPhaseCommit, api.TransactionalID(*r.TransactionalID)))
}

// authorizeMarkers checks the right to write markers, which brokers have and operators who may alter the cluster.
func authorizeMarkers(req api.Request) error {
	if req.May(api.Alter, api.Cluster()) {
		return nil
	}
	return req.Check(api.ClusterAction, api.Cluster())
}
