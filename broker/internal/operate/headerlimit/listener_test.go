package headerlimit

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestLargeHeadersShareABudget(t *testing.T) {
	entered, leave := make(chan struct{}), make(chan struct{})
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if _, err := io.Copy(io.Discard, r.Body); err != nil {
			t.Error(err)
		}
		if r.URL.Path == "/stay" {
			entered <- struct{}{}
			<-leave
		}
	}))
	l := Listener(s.Listener)
	s.Listener, s.Config.ConnState, s.Config.MaxHeaderBytes = l, Track, sharedBytes
	s.StartTLS()
	post := func(path string, header, body int) error {
		r, _ := http.NewRequest("POST", s.URL+path, strings.NewReader(strings.Repeat("x", body)))
		r.Header.Set("Large", strings.Repeat("x", header))
		resp, err := s.Client().Do(r)
		if err == nil {
			err = resp.Body.Close()
		}
		return err
	}
	done := make(chan error)
	go func() { done <- post("/stay", sharedBytes*3/4, 0) }()
	<-entered
	if err := post("/", 100, 2*sharedBytes); err != nil {
		t.Errorf("a small header with a large body: %v", err)
	}
	if err := post("/", sharedBytes/2, 0); err == nil {
		t.Error("a second large header was read")
	}
	close(leave)
	if err := <-done; err != nil {
		t.Error(err)
	}
	if s.Close(); l.(*listener).budget.Used() > sharedBytes/2 { // the refused connection may still be ending
		t.Errorf("%d bytes are still held", l.(*listener).budget.Used())
	}
}
