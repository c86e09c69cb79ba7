package bucket

import (
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/tiered/objectstore"
)

func TestRefusedKeysArePaused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var requests atomic.Int32
		store := openOnPipes(t, func(w http.ResponseWriter, _ *http.Request) {
			requests.Add(1)
			fail(w, http.StatusForbidden, "InvalidAccessKeyId")
		})
		for range 2 {
			_, err := read(t, store, "a", 0, -1)
			wantError(t, err, objectstore.ErrRejected)
			wantError(t, store.Delete(t.Context(), "a"), objectstore.ErrRejected)
			<-time.After(time.Second)
		}
		if n := requests.Load(); n != 2 {
			t.Errorf("the server got %d requests", n)
		}
	})
}
