package produce

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/records/leaderhint"
	"gregor/wire"
)

// respond completes a response. Partitions that are led elsewhere get their current leader (KIP-951).
func (h *Handler) respond(req *wire.Request, resp *kmsg.ProduceResponse) wire.Reply {
	if req.Version >= leaderHintVersion {
		h.addLeaderHints(req, resp)
	}
	return wire.Reply{Body: wire.Message(resp)}
}

func (h *Handler) addLeaderHints(req *wire.Request, resp *kmsg.ProduceResponse) {
	hints := leaderhint.Hints{Brokers: h.config.Brokers, Conn: req.Conn}
	for i := range resp.Topics {
		out := &resp.Topics[i]
		for j := range out.Partitions {
			res := &out.Partitions[j]
			if res.ErrorCode != kerr.NotLeaderForPartition.Code {
				continue
			}
			t, _ := h.lookup(req.Version, out.Topic, out.TopicID)
			if t == nil {
				break
			}
			if leader, ok := hints.For(t.Partition(res.Partition), res.ErrorCode); ok {
				res.CurrentLeader.LeaderID, res.CurrentLeader.LeaderEpoch = leader.ID, leader.Epoch
			}
		}
	}
	for _, n := range hints.Nodes {
		broker := kmsg.NewProduceResponseBroker()
		broker.NodeID, broker.Host, broker.Port, broker.Rack = n.ID, n.Host, n.Port, n.Rack
		resp.Brokers = append(resp.Brokers, broker)
	}
}
