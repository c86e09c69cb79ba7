package activecontroller

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/replication/transfer"
	"gregor/log/logdir"
)

func TestLeaderStaysPreparedWhileASlowMoveIsStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		prepared := time.Now()
		prepare := PrepareTransfer(func(context.Context, int32, []logdir.TopicPartition) error {
			if time.Since(prepared) < transfer.Window {
				prepared = time.Now()
			}
			return nil
		})
		stop := prepare.renew(t.Context(), 1, nil)
		<-time.After(time.Minute)
		stop()
		if since := time.Since(prepared); since >= transfer.Window {
			t.Errorf("the preparation has run out %v ago", since-transfer.Window)
		}
	})
}
