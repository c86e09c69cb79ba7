package authorizer

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/security/acl"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/wire"
)

func localConfig(t testing.TB) Config {
	tree, err := meta.OpenLocal(filepath.Join(t.TempDir(), meta.FileName))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { tree.Close() })
	return Config{
		Settings: &config.Server{Authorization: config.Authorization{Enabled: true}}, Tree: tree,
		SameCluster: func(context.Context) error { return nil }, Logger: slog.New(slog.DiscardHandler), Now: time.Now,
	}
}

func mustStart(t testing.TB, c Config) *Authorizer {
	a, err := Start(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func requestOf(user string) api.Request {
	conn := &wire.ConnInfo{Remote: &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1)}}
	return api.Request{Request: &wire.Request{Conn: conn}, Principal: api.Principal{Type: "User", Name: user}}
}

// writers returns rules that let n users write, spread over the topics t0, t1 and so on.
func writers(n, topics int) (rules []acl.Rule) {
	for i := range n {
		rules = append(rules, acl.Rule{
			Pattern: acl.Pattern{Type: kmsg.ACLResourceTypeTopic, Kind: acl.Literal, Name: fmt.Sprint("t", i%topics)},
			Entry:   acl.Entry{Principal: fmt.Sprint("User:", i), Host: "*", Operation: api.Write, Permission: acl.Allow},
		})
	}
	return rules
}

func TestAllowingDoesNotAllocate(t *testing.T) {
	a, req := mustStart(t, localConfig(t)), requestOf("0")
	a.create(t.Context(), req, writers(100, 1))
	allocations := testing.AllocsPerRun(10, func() {
		if !a.Authorize(req, api.Write, api.Topic("t0")) {
			t.Error("denied")
		}
	})
	if allocations > 0 {
		t.Errorf("%v allocations", allocations)
	}
}

// BenchmarkLifecycle adds ACLs in one request, loads them as a start does, and deletes them with one filter each. The
// time per ACL must not grow with their number.
func BenchmarkLifecycle(b *testing.B) {
	for _, size := range [][2]int{{10_000, 1}, {100_000, 1}, {10_000, 10_000}, {100_000, 100_000}} {
		b.Run(fmt.Sprintf("acls=%d/topics=%d", size[0], size[1]), func(b *testing.B) {
			c, req, rules := localConfig(b), requestOf("admin"), writers(size[0], size[1])
			var filters []acl.Filter
			for _, r := range rules {
				filters = append(filters, acl.Filter{
					Type: r.Type, Kind: r.Kind, Name: &r.Name, Principal: &r.Principal, Host: &r.Host,
					Operation: r.Operation, Permission: r.Permission,
				})
			}
			a := mustStart(b, c)
			measure := func(unit string, want int, step func()) {
				began := time.Now()
				if step(); a.Len() != want {
					b.Fatalf("%s: %d ACLs, want %d", unit, a.Len(), want)
				}
				b.ReportMetric(float64(time.Since(began).Nanoseconds())/float64(len(rules)), unit)
			}
			for b.Loop() {
				measure("ns/add", len(rules), func() { a.create(b.Context(), req, rules) })
				measure("ns/load", len(rules), func() { a = mustStart(b, c) })
				measure("ns/delete", 0, func() { _, _ = a.remove(b.Context(), req, filters) })
			}
		})
	}
}
