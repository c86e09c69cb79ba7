package adopt

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/storage/handover"
	"gregor/internal/meta"
	"gregor/internal/meta/kraft"
	"gregor/internal/protocol/kafkaversion"
	"gregor/internal/protocol/topickey"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

// ErrNotClean is a directory of a broker that was not stopped cleanly: its offsets are not final.
var ErrNotClean = errors.New("the last stop was not clean; start gregor on it, stop it, and try again")

// Leave hands directories of this broker over to Apache Kafka. The broker is stopped; Locked by the caller.
type Leave struct {
	FS   vfs.FS
	Dirs []string // log.dirs in Kafka's order, and metadata.log.dir if that is another directory
	Tree meta.Tree
	Now  time.Time
	// Release is the Apache Kafka, "4.4", whose features are finalized where there is no KRaft metadata yet.
	Release string
	// DryRun only reports.
	DryRun bool
}

// Left says what was done.
type Left struct {
	Topics, Partitions int
	Records            int // appended to Kafka's metadata log
	ClusterID          string
	NodeID             int32
	// Changed are settings that Kafka gets another value of.
	Changed []string
}

// kafka4SegmentBytes is the least that Kafka 4.0 and newer take for segment.bytes (KIP-1030). With less in its metadata they do not start.
const kafka4SegmentBytes = 1 << 20

// fitConfig raises the segment size of a topic or broker, which is under key, to what the release accepts.
func (l *Leave) fitConfig(owner, key string, own map[string]string, left *Left) map[string]string {
	n, err := strconv.ParseInt(own[key], 10, 64)
	if err != nil || n >= kafka4SegmentBytes || strings.HasPrefix(l.Release, "3.") {
		return own
	}
	fit := maps.Clone(own)
	fit[key] = strconv.Itoa(kafka4SegmentBytes)
	left.Changed = append(left.Changed, fmt.Sprintf("%s: %s is %d, Kafka %s gets %s, the least that it takes", owner, key, n, l.Release, fit[key]))
	return fit
}

// ToKRaft makes the directories ready for an Apache Kafka in KRaft mode with one node that is broker and controller: what __cluster_metadata
// must say, meta.properties of version 1, and the marker of the clean stop with the broker's epoch. In this order, so that after a crash it can be done again.
func (l *Leave) ToKRaft(ctx context.Context) (Left, error) {
	surveys, id, err := l.look(ctx)
	if err != nil {
		return Left{}, err
	}
	dirs := handover.Read(l.FS, l.Dirs)
	if err := l.checkKRaft(dirs, surveys); err != nil {
		return Left{}, err
	}
	levels, ok := kraft.Release(l.Release)
	if !ok {
		return Left{}, fmt.Errorf("release %q is not known; known are 3.9 and 4.0 to %s", l.Release, kafkaversion.Release)
	}
	w := &kraft.Wanted{Node: id.BrokerID, Features: levels, NowMs: l.Now.UnixMilli(), Configs: map[string]map[string]string{}}
	homes := map[logdir.TopicPartition][16]byte{}
	left := Left{ClusterID: id.ClusterID, NodeID: id.BrokerID}
	metadataDir := l.metadataDir(surveys)
	for _, s := range surveys {
		if s.Identity.DirectoryID == "" {
			s.Identity.Version = 0 // so that the new id is written below; Kafka before 3.7 has version 1 without an id
			s.Identity.DirectoryID = newDirectoryID()
		}
		dir, err := controller.ParseID(s.Identity.DirectoryID)
		if err != nil {
			return Left{}, fmt.Errorf("%s/meta.properties: directory.id: %w", s.Path, err)
		}
		if s.Path == metadataDir {
			w.MetadataDir = dir
			if s.Path != l.Dirs[0] && len(s.Partitions) > 0 {
				left.Changed = append(left.Changed, s.Path+" has partitions: Kafka needs it in log.dirs as well as in metadata.log.dir")
			}
		}
		if !isMetadataOnly(l.FS, l.Dirs, s) {
			w.LogDirs = append(w.LogDirs, dir)
		}
		for _, p := range s.Partitions {
			homes[p.TopicPartition] = dir
		}
	}
	if err := l.want(ctx, w, homes, &left); err != nil {
		return Left{}, err
	}
	l.noteNewerGroups(ctx, surveys, levels, &left)
	if err := l.noteNotInKafka(ctx, false, &left); err != nil || l.DryRun {
		return left, err
	}
	if err := dirs.MarkExporting(); err != nil {
		return Left{}, err
	}
	for _, s := range surveys { // first, since the metadata speaks of the ids of the directories
		if s.Identity.Version == 1 && s.Identity.BrokerID >= 0 {
			continue
		}
		s.Identity.Version, s.Identity.BrokerID, s.Identity.ClusterID = 1, id.BrokerID, id.ClusterID
		if err := logdir.WriteIdentity(l.FS, s.Path, s.Identity, l.Now); err != nil {
			return Left{}, err
		}
	}
	done, err := kraft.Write(l.FS, kraft.Path(metadataDir), w)
	if err != nil {
		return Left{}, err
	}
	left.Records = done.Records
	left.noteSecurity(done)
	for _, s := range surveys {
		if s.BrokerEpoch == done.BrokerEpoch || !s.Clean {
			continue
		}
		if err := logdir.WriteMarker(l.FS, s.Path, done.BrokerEpoch); err != nil {
			return Left{}, err
		}
	}
	return left, handover.Read(l.FS, l.Dirs).MarkExported()
}

// look surveys the directories: all of one broker, all stopped cleanly.
func (l *Leave) look(ctx context.Context) ([]*logdir.Survey, logdir.Identity, error) {
	var surveys []*logdir.Survey
	id := logdir.Identity{BrokerID: -1}
	for _, dir := range l.Dirs {
		s, err := logdir.Look(l.FS, dir)
		switch {
		case err != nil:
			return nil, id, err
		case !s.Clean && !isMetadataOnly(l.FS, l.Dirs, s):
			return nil, id, fmt.Errorf("%s: %w", dir, ErrNotClean)
		case s.Identity.BrokerID < 0 || s.Identity.ClusterID == "":
			return nil, id, fmt.Errorf("%s/meta.properties does not say which broker and cluster the directory belongs to; start gregor on it once", dir)
		case id.BrokerID >= 0 && (id.BrokerID != s.Identity.BrokerID || id.ClusterID != s.Identity.ClusterID):
			return nil, id, fmt.Errorf("%s belongs to another broker or cluster than %s; name directories of one broker", dir, l.Dirs[0])
		}
		id = s.Identity
		surveys = append(surveys, s)
	}
	if err := link.CheckNone(ctx, l.Tree); err != nil {
		return nil, id, err
	}
	return surveys, id, l.checkPartitions(ctx, surveys, id.BrokerID)
}

// metadataDir is the directory that has Kafka's metadata, or is to have it: Kafka looks for it in metadata.log.dir,
// or else in the first of log.dirs.
func (l *Leave) metadataDir(surveys []*logdir.Survey) string {
	for _, s := range surveys {
		if _, err := l.FS.Stat(kraft.Path(s.Path)); !errors.Is(err, fs.ErrNotExist) {
			return s.Path
		}
	}
	for _, s := range surveys {
		if isMetadataOnly(l.FS, l.Dirs, s) {
			return s.Path
		}
	}
	return l.Dirs[0]
}

// want fills w with the topics of the tree.
func (l *Leave) want(ctx context.Context, w *kraft.Wanted, homes map[logdir.TopicPartition][16]byte, left *Left) error {
	topics, err := controller.ReadTopics(ctx, l.Tree)
	if err != nil {
		return fmt.Errorf("reading the topics: %w", err)
	}
	for i := range topics {
		t := &kraft.Topic{Name: topics[i].Name, ID: topics[i].ID, Partitions: map[int32]kraft.Partition{}}
		for n, p := range topics[i].Partitions {
			home, ok := homes[logdir.TopicPartition{Topic: t.Name, Partition: int32(n)}]
			if !ok {
				home = w.LogDirs[0] // Kafka makes it there
			}
			t.Partitions[int32(n)] = kraft.Partition{LeaderEpoch: max(p.LeaderEpoch, 0), Directories: [][16]byte{home}}
			left.Partitions++
		}
		left.Topics++
		w.Topics = append(w.Topics, t)
		w.Configs[t.Name] = l.fitConfig("topic "+t.Name, "segment.bytes", topics[i].Config, left)
		noteIgnoredKeys(&topics[i], left)
	}
	w.BrokerConfigs = map[string]map[string]string{}
	for _, scope := range brokerScopes(w.Node) {
		keys, err := logSettingsAt(ctx, l.Tree, scope.path)
		if err != nil {
			return err
		}
		w.BrokerConfigs[scope.name] = l.fitConfig("broker", "log.segment.bytes", keys, left)
	}
	if w.Quotas, err = quotasOf(ctx, l.Tree); err != nil {
		return err
	}
	if err := l.wantSecurity(ctx, w, left); err != nil {
		return err
	}
	if err := l.wantGroups(ctx, w); err != nil {
		return err
	}
	block, err := l.usedProducerIDs(ctx, topics)
	if err == nil {
		w.NextProducerID = block.End + 1
	}
	return err
}

// usedProducerIDs returns the block after which Kafka is to give out ids. A former mirror has batches with the ids of its
// source, and Kafka could take a new producer's batch for a repetition of one. No cluster gives out an id each
// microsecond, so the time is above all those ids.
func (l *Leave) usedProducerIDs(ctx context.Context, topics []controller.Topic) (meta.ProducerIDBlock, error) {
	block, err := lastBlock(ctx, l.Tree)
	wasMirror := func(t controller.Topic) bool { return t.Config[topickey.MirrorForks] != "" }
	if start := l.Now.UnixMicro(); start > block.End && slices.ContainsFunc(topics, wasMirror) {
		block.Start, block.End = start, start+producerBlock-1
	}
	return block, err
}

// lastBlock is the last block of producer ids; its end is -1 when none was given out.
func lastBlock(ctx context.Context, tree meta.Tree) (meta.ProducerIDBlock, error) {
	data, _, err := tree.Get(ctx, meta.ProducerIDBlockPath)
	if err != nil {
		return meta.ProducerIDBlock{}, err
	}
	if len(data) == 0 {
		return meta.ProducerIDBlock{End: -1}, nil
	}
	return meta.DecodeProducerIDBlock(data)
}

// newDirectoryID is an id for a log directory as Kafka makes them; the first hundred are reserved.
func newDirectoryID() string {
	var b [16]byte
	for {
		_, _ = rand.Read(b[:]) // never fails
		if s := base64.RawURLEncoding.EncodeToString(b[:]); s[0] != '-' && b[0] != 0 {
			return s
		}
	}
}
