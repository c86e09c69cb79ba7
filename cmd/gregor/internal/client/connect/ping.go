package connect

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ping waits for a response from one of the client's seeds. The library tries them in turn, and so would never get past
// a node that accepts connections while it waits for its quorum. After delay the others are asked too, and the
// seeds before the one that responds are dropped.
func ping(ctx context.Context, client *kgo.Client, seeds []string, delay time.Duration) error {
	responsive := make(chan int, len(seeds))
	for i, seed := range client.SeedBrokers() {
		if i > 0 {
			timer := time.AfterFunc(delay, func() {
				req := kmsg.NewPtrMetadataRequest()
				req.Topics = []kmsg.MetadataRequestTopic{}
				if _, err := seed.Request(ctx, req); err == nil {
					responsive <- i
				}
			})
			defer timer.Stop()
		}
	}
	// Ping does not watch ctx during the handshake with a broker that accepts connections but hangs.
	pinged := make(chan error, 1)
	go func() { pinged <- client.Ping(ctx) }()
	select {
	case err := <-pinged:
		return err
	case <-ctx.Done():
		return ctx.Err()
	case i := <-responsive:
		if err := client.UpdateSeedBrokers(seeds[i:]...); err != nil {
			return err
		}
		return ping(ctx, client, seeds[i:], delay)
	}
}
