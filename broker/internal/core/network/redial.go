package network

import (
	"context"
	"errors"
	"net"
	"time"
)

// redialAfter lets a dial send its SYN twice, one second apart. TCP's later retransmissions are ever further apart.
const redialAfter = 2 * time.Second

// DialPersistently is DialContext for a long deadline. While the first dial has no answer, a series of short ones runs
// beside it, so that the end of a network cut is noticed within a second.
func DialPersistently(ctx context.Context, n Network, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var later net.Conn
	laterDone := make(chan error, 1)
	timer := time.AfterFunc(redialAfter, func() {
		var err error
		later, err = redial(ctx, n, network, address)
		cancel()
		laterDone <- err
	})
	first, err := n.DialContext(ctx, network, address)
	if timer.Stop() {
		return first, err
	}
	cancel()
	laterErr := <-laterDone
	switch {
	case err == nil && laterErr == nil:
		_ = later.Close()
	case laterErr == nil, errors.Is(err, context.Canceled):
		return later, laterErr
	}
	return first, err
}

// redial repeats a dial until one is answered or ctx ends.
func redial(ctx context.Context, n Network, network, address string) (net.Conn, error) {
	for {
		short, cancel := context.WithCancel(ctx)
		timer := time.AfterFunc(redialAfter, cancel)
		conn, err := n.DialContext(short, network, address)
		inTime := timer.Stop()
		cancel()
		if err == nil || inTime || ctx.Err() != nil {
			return conn, err
		}
	}
}
