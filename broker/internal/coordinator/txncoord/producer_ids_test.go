package txncoord

import (
	"context"
	"errors"
	"sync"
	"testing"
)

func TestProducerIDBlocks(t *testing.T) {
	var p ProducerIDs
	var mu sync.Mutex
	blocks := int64(0)
	allocate := func(context.Context) (int64, int64, error) {
		mu.Lock()
		defer mu.Unlock()
		if blocks == 3 {
			return 0, 0, errors.New("disk")
		}
		blocks++
		return blocks * 100, 10, nil
	}
	ids := make(chan int64, 30)
	var wg sync.WaitGroup
	for range 3 {
		wg.Go(func() {
			for range 10 {
				id, err := p.Next(t.Context(), allocate)
				if err != nil {
					t.Error(err)
				}
				ids <- id
			}
		})
	}
	wg.Wait()
	close(ids)
	seen := map[int64]bool{}
	for id := range ids {
		if seen[id] || id%100 >= 10 {
			t.Errorf("id %d was given before, or is in no block", id)
		}
		seen[id] = true
	}
	if id, err := p.Next(t.Context(), allocate); err == nil {
		t.Errorf("id %d without a block", id)
	}
}
