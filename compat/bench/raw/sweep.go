package raw

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Sweep writes one batch to every partition of some topics with acks=all.
type Sweep struct {
	Brokers    map[int32]string // addresses of the live brokers, by id
	Topics     []string
	Partitions int // of each topic
	Batch      []byte
}

type topicPartition struct {
	topic     string
	partition int32
}

// Run returns when every partition has acknowledged the batch. It sends one request to each leader, and then asks
// again who leads the partitions that are left.
func (s *Sweep) Run(limit time.Duration) error {
	pending := map[topicPartition]bool{}
	for _, topic := range s.Topics {
		for n := range int32(s.Partitions) {
			pending[topicPartition{topic, n}] = true
		}
	}
	for began := time.Now(); ; {
		asked := time.Now()
		requests, err := s.requests(pending)
		// Metadata of many partitions is expensive, and asking must not keep the brokers busy.
		backoff := min(max(retryBackoff, 2*time.Since(asked)), 10*retryBackoff)
		err = errors.Join(err, s.send(requests, pending))
		if len(pending) == 0 {
			return nil
		}
		if time.Since(began) > limit {
			return errors.Join(fmt.Errorf("%d partitions take no writes after %v", len(pending), limit), err)
		}
		time.Sleep(backoff)
	}
}

// requests returns a request for each live leader of a pending partition.
func (s *Sweep) requests(pending map[topicPartition]bool) (map[int32]*kmsg.ProduceRequest, error) {
	resp, err := s.metadata()
	if err != nil {
		return nil, err
	}
	requests := map[int32]*kmsg.ProduceRequest{}
	for _, t := range resp.Topics {
		led := map[int32][]kmsg.ProduceRequestTopicPartition{}
		for _, p := range t.Partitions {
			if s.Brokers[p.Leader] != "" && pending[topicPartition{*t.Topic, p.Partition}] {
				led[p.Leader] = append(led[p.Leader], kmsg.ProduceRequestTopicPartition{Partition: p.Partition, Records: s.Batch})
			}
		}
		for leader, partitions := range led {
			if requests[leader] == nil {
				requests[leader] = &kmsg.ProduceRequest{Version: 7, Acks: -1, TimeoutMillis: produceTimeoutMilli}
			}
			req := requests[leader]
			req.Topics = append(req.Topics, kmsg.ProduceRequestTopic{Topic: *t.Topic, Partitions: partitions})
		}
	}
	return requests, nil
}

// metadata asks any broker.
func (s *Sweep) metadata() (*kmsg.MetadataResponse, error) {
	for _, addr := range s.Brokers {
		c, err := Dial(addr)
		if err != nil {
			return nil, err
		}
		defer c.Close()
		return c.Metadata(s.Topics...)
	}
	return nil, errors.New("no broker to ask for the leaders")
}

// send sends the requests at once, and removes the acknowledged partitions from pending. It returns one of the errors.
func (s *Sweep) send(requests map[int32]*kmsg.ProduceRequest, pending map[topicPartition]bool) (failed error) {
	var mu sync.Mutex
	var sending sync.WaitGroup
	for leader, req := range requests {
		sending.Go(func() {
			resp, err := produceAt(s.Brokers[leader], req)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failed = err
				return
			}
			for _, t := range resp.Topics {
				for _, p := range t.Partitions {
					if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
						failed = err
					} else {
						delete(pending, topicPartition{t.Topic, p.Partition})
					}
				}
			}
		})
	}
	sending.Wait()
	return failed
}

func produceAt(addr string, req *kmsg.ProduceRequest) (*kmsg.ProduceResponse, error) {
	c, err := Dial(addr)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	resp, err := c.Do(req)
	if err != nil {
		return nil, err
	}
	return resp.(*kmsg.ProduceResponse), nil
}
