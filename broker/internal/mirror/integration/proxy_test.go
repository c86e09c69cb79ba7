package integration_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/protocol/mirrorapi"
	"gregor/internal/testkit/waittest"
)

// proxy makes a source look like an old Kafka, and can let it hang or be replaced.
type proxy struct {
	t        testing.TB
	address  string
	versions *kversion.Versions
	target   atomic.Pointer[side]
	hangs    atomic.Bool
	ignored  atomic.Pointer[[]kmsg.Key] // never get a response
	closing  atomic.Pointer[[]kmsg.Key] // end their connection
	held     atomic.Int32               // requests other than Fetch that got no response
	// onTransactions changes the requests and responses that list or describe transactions.
	onTransactions atomic.Pointer[strings.Replacer]
}

func startProxy(t testing.TB, versions *kversion.Versions) *proxy {
	listener := kafkatest.Listen(t)
	p := &proxy{t: t, address: listener.Addr().String(), versions: versions}
	var running sync.WaitGroup
	running.Go(func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			running.Go(func() { p.serve(conn) })
		}
	})
	t.Cleanup(func() {
		listener.Close()
		running.Wait()
	})
	return p
}

// newSource puts a new cluster behind the proxy.
func (p *proxy) newSource(settings ...string) *side {
	source := start(p.t, append(settings, "advertised.listeners", "PLAINTEXT://"+p.address)...)
	source.fill("t")
	if old := p.target.Swap(source); old != nil {
		old.broker.Kill()
	}
	return source
}

func readFrame(conn net.Conn) []byte {
	frame := make([]byte, 4)
	if _, err := io.ReadFull(conn, frame); err != nil {
		return nil
	}
	frame = append(frame, make([]byte, binary.BigEndian.Uint32(frame))...)
	if _, err := io.ReadFull(conn, frame[4:]); err != nil {
		return nil
	}
	return frame
}

func (p *proxy) serve(client net.Conn) {
	defer client.Close()
	defer context.AfterFunc(p.t.Context(), func() { client.Close() })()
	server, err := kafkatest.Connect(p.t, p.target.Load().broker.Addr())
	if err != nil {
		return
	}
	defer server.Close()
	for frame := readFrame(client); frame != nil; frame = readFrame(client) {
		key, version := kmsg.Key(binary.BigEndian.Uint16(frame[4:])), int16(binary.BigEndian.Uint16(frame[6:]))
		switch highest, _ := p.versions.LookupMaxKeyVersion(int16(key)); {
		case p.hangs.Load():
			if key != kmsg.Fetch {
				p.held.Add(1)
			}
		case p.ignored.Load() != nil && slices.Contains(*p.ignored.Load(), key):
		case p.closing.Load() != nil && slices.Contains(*p.closing.Load(), key):
			p.held.Add(1)
			return
		case key == kmsg.ApiVersions:
			resp := new(kmsg.ApiVersionsResponse)
			p.versions.EachMaxKeyVersion(func(key, highest int16) {
				resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key, MaxVersion: highest})
			})
			if version > highest {
				resp = &kmsg.ApiVersionsResponse{ErrorCode: kerr.UnsupportedVersion.Code}
			}
			body := resp.AppendTo(slices.Clone(frame[8:12]))
			client.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...))
		case version > highest:
			p.t.Errorf("%s was sent at version %d", key.Name(), version)
		default:
			server.Write(p.rewrite(key, frame))
			if frame = readFrame(server); frame == nil {
				return
			}
			client.Write(p.rewrite(key, frame))
		}
	}
}

func (p *proxy) rewrite(key kmsg.Key, frame []byte) []byte {
	replacer := p.onTransactions.Load()
	if replacer == nil || key != kmsg.ListTransactions && key != kmsg.DescribeTransactions {
		return frame
	}
	body := replacer.Replace(string(frame[4:]))
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...)
}

func TestOffsetsWaitForACommitThatKafkaShows(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		versions := kversion.V3_0_0()
		versions.SetMaxKeyVersion(int16(kmsg.ApiVersions), 2)
		p, mirror := startProxy(t, versions), start(t)
		source := p.newSource()
		mirror.must(mirrorapi.Create, linkTo(p.address))
		txn := source.beginTransaction("d")
		source.commit("g", 1)
		mirror.awaitOffset("g", 1) // a transaction that is only open holds nothing up

		const open, committing = "\x08Ongoing", "\x0ePrepareCommit" // compact strings
		p.onTransactions.Store(strings.NewReplacer(open, committing, committing, open))
		source.commit("g", 3)
		for _, witness := range []string{"g-round-1", "g-round-2", "g-round-3"} {
			source.commit(witness, 0)
			mirror.awaitOffset(witness, 0)
		}
		if got := mirror.FetchOffset("g", "t").Offset; got != 1 {
			t.Errorf("the group is at %d, and its output is %q", got, mirror.CommittedValues("t", 0))
		}
		txn.End(true)
		mirror.awaitOffset("g", 3)
	})
}

func TestTheRequestsOfKafka10Suffice(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		tooOld, old, mirror := startProxy(t, kversion.V0_11_0()), startProxy(t, kversion.V1_0_0()), start(t)
		tooOld.newSource()
		mirror.refuses(mirrorapi.Create, linkTo(tooOld.address), "older than Kafka 1.0")
		source := old.newSource()
		source.commit("g1", 1)
		source.commit("g2", 2)
		source.Member("g2")
		mirror.must(mirrorapi.Create, linkTo(old.address))
		mirror.awaitValues("t", "a", "b", "c")
		wantText(t, fmt.Sprint(mirror.promoteUntil("").Warnings), `not copied: "g2"`)
		mirror.awaitOffset("g1", 1)
		mirror.awaitOffset("g2", 2)
	})
}

func TestALinkDoesWithoutARequestThatIsNeverAnswered(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		versions := kversion.V3_0_0()
		versions.SetMaxKeyVersion(int16(kmsg.ApiVersions), 2)
		p, mirror := startProxy(t, versions), start(t)
		p.ignored.Store(&[]kmsg.Key{kmsg.DescribeLogDirs})
		p.newSource().commit("g", 1)
		mirror.must(mirrorapi.Create, linkTo(p.address))
		mirror.awaitValues("t", "a", "b", "c")
		mirror.awaitOffset("g", 1)
	})
}

func TestAnotherClusterAtTheAddressFailsTheTopics(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		p, mirror := startProxy(t, kversion.V2_1_0()), start(t)
		p.newSource()
		mirror.must(mirrorapi.Create, linkTo(p.address))
		mirror.awaitValues("t", "a", "b", "c")
		p.newSource().write("t", "d")
		wantText(t, mirror.awaitState("t", mirrorapi.Failed).Reason, "cluster")
		mirror.awaitValues("t", "a", "b", "c")
	})
}

func TestFailoverDoesNotWaitForASourceThatHangs(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		p, mirror := startProxy(t, kversion.V2_1_0()), start(t)
		txn := p.newSource().beginTransaction("open")
		mirror.must(mirrorapi.Create, linkTo(p.address))
		mirror.promoteUntil("a transaction is open")
		p.hangs.Store(true)
		waittest.For(t, func() bool { return p.held.Load() > 0 })
		mirror.must(mirrorapi.Update, mirrorapi.LinkRequest{Rate: new(int64(1 << 20))})
		mirror.must(mirrorapi.Failover, named())
		got := mirror.awaitState("t", mirrorapi.Promoted)
		if got.Lag != 0 || !slices.Equal(got.Partitions[0].Aborted, []mirrorapi.Transaction{{ProducerID: txn.Producer.ID, FirstOffset: 3}}) {
			t.Errorf("stopped as %+v", got)
		}
		mirror.write("t", "d")
		mirror.awaitValues("t", "a", "b", "c", "d")
	})
}
