package replication

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// cachedChunk was the name of each file in the cache of remote reads, which keeps them open for a minute.
const cachedChunk = ".remote-chunk.tmp"

// newBucket gives the cluster a remote store, which makes movingTopic and transactionTopic tiered.
func (config *clusterConfig) newBucket(parent string) error {
	config.bucket = filepath.Join(parent, "bucket")
	config.settings = append(config.settings, "gregor.remote.url=file://"+config.bucket,
		"remote.log.manager.task.interval.ms=500", "remote.log.manager.task.retry.backoff.max.ms=1000",
		"rlmm.config.remote.log.metadata.topic.num.partitions=3")
	return os.Mkdir(config.bucket, 0o755)
}

func (c *cluster) tiered(topic string) bool {
	return c.config.bucket != "" && (topic == movingTopic || topic == transactionTopic)
}

// tieredSettings keep so little on the disks that a replica falls below the local start within a fault.
func tieredSettings() []string {
	return []string{"remote.storage.enable=true", "segment.bytes=32768", "segment.ms=1500", "local.retention.bytes=1"}
}

func (c *campaign) bucketFaults() []fault {
	if c.config.bucket == "" {
		return nil
	}
	unmount := func(*node) func() {
		must(c.t, os.Rename(c.config.bucket, c.config.bucket+".away"))
		return func() { must(c.t, os.Rename(c.config.bucket+".away", c.config.bucket)) }
	}
	return []fault{{name: "take the bucket away", begin: unmount, everywhere: true, tolerated: true}}
}

// localStart returns the base offset of a broker's first segment.
func (n *node) localStart(p partition) (base int64) {
	if files := n.segments(p); len(files) > 0 {
		base, _ = strconv.ParseInt(strings.TrimSuffix(filepath.Base(files[0]), ".log"), 10, 64) // segments have such names
	}
	return base
}

// outsideBucket returns those of the records that no remote segment has.
func (c *cluster) outsideBucket(p partition, records []record) []record {
	if !c.tiered(p.topic) {
		return records
	}
	files, _ := filepath.Glob(filepath.Join(c.config.bucket+"*", p.topic+"-*", fmt.Sprint(p.number), "*.log")) // it is valid
	for _, file := range files {
		data, _ := os.ReadFile(file) // an unreadable file holds nothing
		intact, _ := replica{}.appendSegment(data)
		records = missing(records, p, intact.records())
	}
	return records
}

// awaitOffloaded waits until every replica has deleted what the bucket has, so that the final checks read from there.
// The leader's active segment may begin in a follower's last closed ones.
func (c *cluster) awaitOffloaded() {
	c.t.Helper()
	const fewSegments = 3
	if c.config.bucket == "" {
		return
	}
	c.await("the copied segments to leave the disks", func(ctx context.Context) error {
		return c.eachReplica(ctx, func(n *node, p partition) error {
			if files := n.segments(p); len(files) > fewSegments || n.localStart(p) == 0 {
				return fmt.Errorf("it has %v", files)
			}
			return nil
		}, movingTopic, transactionTopic)
	})
}
