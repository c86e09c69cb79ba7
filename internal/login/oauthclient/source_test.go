package oauthclient

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/login/lockout"
)

func TestOnlyRefusalsArePaused(t *testing.T) {
	const seconds = 10
	for status, want := range map[int]int32{400: 3, 401: 3, 403: 3, 503: seconds} {
		var requests atomic.Int32
		provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			requests.Add(1)
			w.WriteHeader(status)
		}))
		defer provider.Close()
		endpoint, err := NewEndpoint(provider.URL, nil)
		if err != nil {
			t.Fatal(err)
		}
		synctest.Test(t, func(t *testing.T) {
			s := &Source{Endpoint: endpoint, ClientID: "app", ClientSecret: "old", Now: time.Now}
			for range seconds {
				_, err = s.Token(t.Context())
				<-time.After(time.Second)
			}
		})
		if requests.Load() != want || errors.Is(err, lockout.ErrPaused) != (want < seconds) {
			t.Errorf("status %d: got %d requests, want %d; the last error is %v", status, requests.Load(), want, err)
		}
	}
}
