package membership

import (
	"context"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/controlplane/controlapi"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/metatree"
	"gregor/internal/meta"
)

// longSession is a session of a ZooKeeper with minSessionTimeout=60000.
type longSession struct{ metatree.Tree }

func (longSession) SessionTimeout() time.Duration               { return time.Minute }
func (longSession) Born(context.Context, string) (int64, error) { return 1, nil }

func TestRegistrationWaitsForNegotiatedSessionTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		local, err := meta.OpenLocal(filepath.Join(t.TempDir(), meta.FileName))
		if err != nil {
			t.Fatal(err)
		}
		defer local.Close()
		m := &Member{tree: longSession{}, registration: Registration{
			Endpoints:     func() []meta.Endpoint { return nil },
			CheckNotMoved: func(context.Context) error { return nil },
			Fence:         new(controlapi.Fence),
		}}
		// This registration stands for that of the process that was killed.
		if m.control, err = controller.Start(t.Context(), local, controller.Config{}); err != nil {
			t.Fatal(err)
		}
		expiry := time.AfterFunc(63*time.Second, func() {
			if err := local.Multi(t.Context(), meta.DeleteOp(meta.BrokerPath(0), meta.AnyVersion)); err != nil {
				t.Error(err)
			}
		})
		defer expiry.Stop()
		if err := m.registerOnce(t.Context()); err != nil {
			t.Error(err)
		}
	})
}
