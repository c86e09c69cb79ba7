package work

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/compat/bench/raw"
)

// FullLoad is the name of the workload that runs for Env.Duration.
const FullLoad = "full-load"

// fullLoad keeps a healthy cluster as busy as it can, and counts the changes of leader epoch and ISR.
func fullLoad(e *Env) (v Values, err error) {
	e.Warm, e.Window = 0, e.Duration
	err = e.withReplicatedTopic(e.topic(), boundedTopic(), func() error {
		before, err := e.countedISRChanges()
		if err != nil {
			return err
		}
		var seen changes
		stop, watched := make(chan struct{}), make(chan error, 1)
		go func() { watched <- e.Broker.Do(func(c *raw.Conn) error { return seen.watch(c, e.topic(), stop) }) }()
		u, err := e.saturate(e.topic(), ackRecord)
		close(stop)
		if err = errors.Join(err, <-watched); err != nil {
			return err
		}
		after, err := e.countedISRChanges()
		v = throughput(FullLoad, u, ackRecord)
		v[FullLoad+"/epochs"], v[FullLoad+"/isr"] = float64(seen.epochs), float64(max(seen.isr, after-before))
		if v[FullLoad+"/epochs"]+v[FullLoad+"/isr"] > 0 {
			for _, b := range e.Cluster.Brokers {
				fmt.Fprintf(os.Stderr, "    %s:\n%s", b.Dir, b.Grep("ISR", "level=WARN", "level=ERROR", "responds again"))
			}
		}
		return err
	})
	return v, err
}

// changes counts what Metadata shows. It sees every leader epoch, but can miss a replica that leaves and returns.
type changes struct {
	last        map[int32]kmsg.MetadataResponseTopicPartition
	epochs, isr int
}

func (ch *changes) watch(c *raw.Conn, topic string, stop <-chan struct{}) error {
	for stopped := false; ; {
		partitions, err := c.Partitions(topic)
		ch.add(partitions)
		if err != nil || stopped {
			return err
		}
		select {
		case <-stop:
			stopped = true
		case <-time.After(100 * time.Millisecond):
		}
	}
}

func (ch *changes) add(partitions []kmsg.MetadataResponseTopicPartition) {
	now := make(map[int32]kmsg.MetadataResponseTopicPartition)
	for _, p := range partitions {
		slices.Sort(p.ISR)
		now[p.Partition] = p
		if last, known := ch.last[p.Partition]; known {
			ch.epochs += int(p.LeaderEpoch - last.LeaderEpoch)
			if !slices.Equal(p.ISR, last.ISR) {
				ch.isr++
			}
		}
	}
	ch.last = now
}

// countedISRChanges adds up the ISR changes in the metrics of the brokers that have a metrics listener.
func (e *Env) countedISRChanges() (sum int, err error) {
	client := http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}
	for _, addr := range e.Cluster.Metrics {
		resp, err := client.Get("http://" + addr + "/metrics")
		if err != nil {
			return 0, err
		}
		page, err := io.ReadAll(resp.Body)
		if err = errors.Join(err, resp.Body.Close()); err != nil {
			return 0, err
		}
		for _, name := range []string{"gregor_isr_shrinks_total", "gregor_isr_expands_total"} {
			_, rest, _ := strings.Cut(string(page), "\n"+name+" ")
			value, _, _ := strings.Cut(rest, "\n")
			n, err := strconv.Atoi(value)
			if err != nil {
				return 0, fmt.Errorf("%s on %s: %w", name, addr, err)
			}
			sum += n
		}
	}
	return sum, nil
}
