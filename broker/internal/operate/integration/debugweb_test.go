package integration_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"runtime"
	"runtime/pprof"
	"strings"
	"testing"

	"gregor/broker/internal/operate/inspect/debugview"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/testkit/waittest"
)

func TestProfilesAreOffByDefault(t *testing.T) {
	webtest.Start(t).Get("/debug/pprof/heap").Want(http.StatusConflict, "gregor.pprof.enable=true")
	if _, pattern := http.DefaultServeMux.Handler(httptest.NewRequest("GET", "/debug/pprof/", nil)); pattern != "" {
		t.Errorf("an embedding program would serve %s", pattern)
	}
}

func TestProfilesNeedALoginAndAlter(t *testing.T) {
	console := webtest.StartSecure(t, "admin", "alice").With("Accept", "*/*")
	console.Get("/debug/pprof/heap").Want(http.StatusUnauthorized)
	console.As("alice").Get("/debug/pprof/heap").Want(http.StatusForbidden, "the cluster")
	console.As("admin").Get("/debug/pprof/heap").Want(http.StatusConflict)
}

func TestProfilesOverHTTP(t *testing.T) {
	console := webtest.Start(t, "gregor.pprof.enable", "true")
	console.Get("/debug/pprof/heap").Want(http.StatusOK, "\x1f\x8b")
	console.Get("/debug/pprof/goroutine?debug=2").Want(http.StatusOK, "debugweb.serveProfile")
	console.Get("/debug/pprof/cmdline").Want(http.StatusNotFound, "use one of")
	console.Get("/debug/pprof/profile?seconds=61").Want(http.StatusBadRequest, "60")
	console.Get("/debug/pprof/heap?seconds=1").Want(http.StatusBadRequest, "snapshot")
	console.With("Sec-Fetch-Site", "cross-site").Get("/debug/pprof/heap").Want(http.StatusForbidden)

	if pprof.StartCPUProfile(io.Discard) == nil { // otherwise go test -cpuprofile takes one
		defer pprof.StopCPUProfile()
	}
	console.Get("/debug/pprof/profile").Want(http.StatusTooManyRequests, "already")
}

func TestProfilesAreLimitedAndEndWithTheirClient(t *testing.T) {
	console := webtest.Start(t, "gregor.pprof.enable", "true")
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	statuses := make(chan int, 5)
	for range cap(statuses) {
		go func() {
			req, _ := http.NewRequestWithContext(ctx, "GET", console.URL+"/debug/pprof/mutex?seconds=60", nil)
			if resp, err := console.HTTP.Do(req); err == nil {
				resp.Body.Close()
				statuses <- resp.StatusCode
			}
		}()
	}
	if status := <-statuses; status != http.StatusTooManyRequests {
		t.Errorf("the fifth request got %d", status)
	}
	leave()
	waittest.For(t, func() bool {
		return runtime.SetMutexProfileFraction(-1) == 0 && console.Get("/debug/pprof/goroutine").Status == http.StatusOK
	})
}

func TestRecentWarnings(t *testing.T) {
	var warnings debugview.Warnings
	logger := slog.New(warnings.Handler(slog.NewTextHandler(io.Discard, nil))).With("topic", "orders")
	logger.Info("hush")
	logger.Error("rare", "error", fmt.Errorf("bad header %q", strings.Repeat(`"hush`, 1000)), slog.Group("by", "user", "hush"))
	for i := range 300 {
		logger.Warn("frequent", "n", i)
	}
	got := warnings.String()
	if !strings.Contains(got, `msg=rare topic=orders error="bad header [hidden]`) || strings.Contains(got, "hush") ||
		!strings.HasSuffix(got, "n=299\n") || strings.Count(got, "\n") != 21 {
		t.Error(got)
	}
	for i := range 300 {
		logger.Warn(fmt.Sprint(i))
	}
	if lines := strings.Count(warnings.String(), "\n"); lines != 200 {
		t.Errorf("%d lines", lines)
	}
}
