package integration_test

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gregor/broker/internal/operate/console"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/webtest"
)

// TestEveryFormIsCarriedOutOnce serves each route that a page can change something with, but with a handler that
// counts.
func TestEveryFormIsCarriedOutOnce(t *testing.T) {
	t.Parallel()
	var runs atomic.Int64
	var forms []web.Route
	for _, route := range console.Routes() {
		if route.Method == http.MethodGet || strings.HasPrefix(route.Path, web.API) {
			continue
		}
		route.Handle = func(w http.ResponseWriter, r *web.Request) error {
			return web.Redirect(w, r, fmt.Sprint("/result/", runs.Add(1)), "")
		}
		forms = append(forms, route)
	}
	if len(forms) < 20 {
		t.Fatalf("found only %d forms", len(forms))
	}
	c := webtest.Start(t)
	serve(c, forms...)
	wildcard := regexp.MustCompile(`\{\w+\}`)
	for _, route := range forms {
		path := wildcard.ReplaceAllString(route.Path, "x")
		first := c.Form(path, web.OnceField, "1").Want(303).Header.Get("Location")
		if second := c.Form(path, web.OnceField, "1").Want(303).Header.Get("Location"); second != first {
			t.Errorf("%s is carried out twice; make its route with web.Form", route.Path)
		}
	}
}

// A browser drops the request of the first click at the second.
func TestFormFinishesAfterItsBrowserHasLeft(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t)
	var runs atomic.Int64
	begun, left := make(chan struct{}), make(chan struct{})
	serve(c, web.Form("/slow", web.MaxBody, func(w http.ResponseWriter, r *web.Request) error {
		if runs.Add(1) == 1 {
			close(begun)
		}
		<-left
		select {
		case <-r.Context().Done():
			return r.Context().Err()
		case <-time.After(100 * time.Millisecond): // a closed connection would have ended the context by now
			return web.Redirect(w, r, "/done", "")
		}
	}))
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	first, err := http.NewRequestWithContext(ctx, http.MethodPost, c.URL+"/slow", strings.NewReader("once=1"))
	brokertest.Must(t, err)
	first.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	go func() {
		<-begun
		leave()
	}()
	if resp, err := c.HTTP.Do(first); err == nil {
		resp.Body.Close()
		t.Fatalf("the first request ended with status %d", resp.StatusCode)
	}
	close(left)
	c.Form("/slow", web.OnceField, "1").Want(303)
	if runs.Load() != 1 {
		t.Errorf("the form ran %d times", runs.Load())
	}
}

func TestProduceFormSentTwiceWritesOneRecord(t *testing.T) {
	f := startTopicPages(t)
	f.Form("/topics", "name", "orders").Want(303)
	field := regexp.MustCompile(`name="once" value="(\w+)"`)
	for _, want := range []string{"1", "2"} { // the same values in a new page are a new record
		once := field.FindStringSubmatch(f.Get("/topics/orders?produce=1").Want(200, `name="once"`).Body)[1]
		for range 2 {
			f.Form("/topics/orders", web.OnceField, once, "record_value", "v").Follow().Want(200, `class="notice ok"`)
		}
		f.want(f.partitions("orders", "").Items[0].Log.HighWatermark, want)
	}
}
