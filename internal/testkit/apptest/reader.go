package apptest

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// reader names the client without a group.
const reader = "app.reader"

// readAlone reads a partition of the orders from its start, and keeps its position only in memory. Like kafka-go and
// sarama, it checks no leader epochs, so it cannot tell that an offset has got a second record.
func (p *process) readAlone(index int32) {
	client := p.newClient(reader, kgo.MaxVersions(versionsUpTo(kmsg.Fetch, 12))) // later versions name topics by id
	defer client.Close()
	for position := int64(0); sleep(p.working, p.options.heartbeatInterval()); {
		orders, err := p.readFrom(client, index, position)
		p.report(reader, err)
		p.history.noteAll(received(reader), orders)
		if len(orders) > 0 {
			position = orders[len(orders)-1].Offset + 1
		}
	}
}

func (p *process) readFrom(client *kgo.Client, index int32, position int64) ([]*kgo.Record, error) {
	described, err := describe(p.working, client, Orders)
	for _, partition := range described {
		if partition.Partition == index {
			return readPartition(p.working, client.Broker(int(partition.Leader)), Orders, index, position)
		}
	}
	return nil, err
}

func (c *check) readerCatchesUp(context.Context) error {
	for _, r := range c.logs[Orders] {
		if !c.history.has(received(reader), saleOf(r)) {
			return fmt.Errorf("it lacks %s", place(r))
		}
	}
	return nil
}
