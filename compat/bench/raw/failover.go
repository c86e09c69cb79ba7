package raw

import (
	"fmt"
	"time"
)

const (
	retryBackoff    = 10 * time.Millisecond
	metadataTimeout = 250 * time.Millisecond // a paused broker accepts connections and does not respond
)

// Failover writes to partition 0 of a topic with acks=all, and follows its leader. After any error it waits 10 ms and
// asks the next broker who leads, so that a time without acknowledgements is the cluster's and not the client's.
type Failover struct {
	Brokers map[int32]string // addresses by id, from 1
	Topic   string
	Batch   []byte

	leader *Conn
	asked  int32
}

// Produce makes one attempt to write the batch.
func (f *Failover) Produce() error {
	err := f.produce()
	if err != nil {
		f.Close()
		time.Sleep(retryBackoff)
	}
	return err
}

func (f *Failover) produce() (err error) {
	if f.leader == nil {
		if f.leader, err = f.dialLeader(); err != nil {
			return err
		}
	}
	if err := f.leader.Write(ProduceRequest(f.Topic, []int32{0}, f.Batch)); err != nil {
		return err
	}
	frame, err := f.leader.ReadFrame()
	if err != nil {
		return err
	}
	return CheckProduce(frame, 1)
}

func (f *Failover) dialLeader() (*Conn, error) {
	f.asked = f.asked%int32(len(f.Brokers)) + 1
	c, err := Dial(f.Brokers[f.asked])
	if err != nil {
		return nil, err
	}
	defer c.Close()
	if err := c.SetTimeout(metadataTimeout); err != nil {
		return nil, err
	}
	partitions, err := c.Partitions(f.Topic)
	if err != nil {
		return nil, err
	}
	addr, ok := f.Brokers[partitions[0].Leader]
	if !ok {
		return nil, fmt.Errorf("%s-0 has no leader", f.Topic)
	}
	return Dial(addr)
}

// Close closes the connection to the leader.
func (f *Failover) Close() {
	if f.leader != nil {
		f.leader.Close()
		f.leader = nil
	}
}
