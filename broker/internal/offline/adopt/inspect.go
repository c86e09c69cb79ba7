package adopt

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/storage/handover"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/internal/config"
	"gregor/internal/meta/kraft"
	"gregor/log/logdir"
)

// inspection is Inspect at work.
type inspection struct {
	Options
	ctx     context.Context
	plan    *Plan
	surveys []*logdir.Survey
	image   *kraft.Image   // nil with ZooKeeper
	server  *config.Server // the static and dynamic broker settings, as far as they are known
	// found are the directories of each topic's partitions.
	found map[string]map[int32]place
	maxID int64 // largest producer id seen
	// metadataLost means that gregor has run last, so the topics' settings were in its metadata.
	metadataLost bool
	// checkedBytes and totalBytes are the sizes of the finished segments and of all segments, for Progress.
	checkedBytes, totalBytes int64
}

// place is where a partition is.
type place struct {
	logdir.Found
	survey *logdir.Survey
}

// Empty reports if there is nothing to take over in the directories: they do not exist, or have no log.
func Empty(o Options) (bool, error) { return metadatadir.Empty(o.FS, o.Dirs) }

// Inspect looks at the directories. An error says that they cannot be looked at; what stands in the way of taking them over is in the plan.
func Inspect(ctx context.Context, o Options) (*Plan, error) {
	in := &inspection{Options: o, ctx: ctx, plan: &Plan{NodeID: -1}, found: map[string]map[int32]place{}, maxID: -1}
	if !o.Locked {
		release, err := metadatadir.Lock(o.FS, o.Dirs, logdir.LockForLook)
		if err != nil {
			return nil, err
		}
		defer release()
	}
	for _, step := range []func() error{
		in.lookAtDirs, in.readMetadata, in.planBrokerSettings, in.noteSecurity, in.planGroups, in.planTopics,
		in.readPartitions, in.keepOverdue, in.replayInternal, in.finish,
	} {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		if err := step(); err != nil {
			return nil, err
		}
	}
	return in.plan, nil
}

// lookAtDirs reads who the directories belong to and finds the partitions.
func (in *inspection) lookAtDirs() error {
	for _, dir := range in.Dirs {
		s, err := logdir.Look(in.FS, dir)
		if err != nil {
			return err
		}
		in.surveys = append(in.surveys, s)
		clean := s.Clean || isMetadataOnly(in.FS, in.Dirs, s)
		in.plan.Dirs = append(in.plan.Dirs, Dir{Path: dir, Clean: clean, Identity: s.Identity})
		if in.isMetadataLogDir(s) {
			in.plan.MetadataLogDir = dir
		}
		in.identify(s)
		for _, bad := range s.Ignored {
			in.plan.Notes = append(in.plan.Notes, fmt.Sprintf("checkpoint is ignored, logs are recovered from their start: %v", bad))
		}
		if !clean {
			in.plan.Notes = append(in.plan.Notes, dir+" was not stopped cleanly: what was not synced is checked at the start, as Kafka does; to have Kafka do it, start and stop Kafka once more")
		}
		in.noteCommitLog(dir)
		in.others(s)
		for _, f := range s.Partitions {
			in.place(f, s)
		}
	}
	return nil
}

// noteCommitLog says what the plan cannot show of a directory in which gregor has crashed.
func (in *inspection) noteCommitLog(dir string) {
	switch unreplayed, err := logdir.Unreplayed(in.FS, dir); {
	case err != nil:
		in.plan.block(err.Error())
	case len(unreplayed) > 0:
		in.plan.Notes = append(in.plan.Notes, fmt.Sprintf("the commit log in %s has records of %s that are not counted "+
			"here; the import or the start writes them to their segments", dir, prose.Count(len(unreplayed), "partition")))
	}
}

// identify compares a directory's identity with that of the others.
func (in *inspection) identify(s *logdir.Survey) {
	p, id := in.plan, s.Identity
	if id.Version < 0 {
		p.Notes = append(p.Notes, s.Path+" has no meta.properties: it is taken for this broker's")
		return
	}
	if id.ClusterID != "" {
		if p.ClusterID != "" && p.ClusterID != id.ClusterID {
			p.block(fmt.Sprintf("%s belongs to cluster %s, another of the directories to %s; name only directories of one broker", s.Path, id.ClusterID, p.ClusterID))
		}
		p.ClusterID = id.ClusterID
	}
	if id.BrokerID >= 0 {
		if p.NodeID >= 0 && p.NodeID != id.BrokerID {
			p.block(fmt.Sprintf("%s belongs to broker %d, another of the directories to %d; name only directories of one broker", s.Path, id.BrokerID, p.NodeID))
		}
		p.NodeID = id.BrokerID
	}
}

// others says what becomes of directories that hold no live log.
func (in *inspection) others(s *logdir.Survey) {
	p := in.plan
	for _, o := range s.Others {
		switch o.Kind {
		case "delete":
			p.Notes = append(p.Notes, o.Path+" was being deleted by Kafka and will be deleted")
		case "future":
			p.Lost = append(p.Lost, o.Path+": a move between log directories that was not finished; the partition stays where it was, remove the directory when you do not need it")
		case "stray":
			p.Lost = append(p.Lost, o.Path+": Kafka had put it aside as not assigned to the broker; it is left alone")
		case "foreign":
			p.Notes = append(p.Notes, o.Path+" is no partition and is left alone")
		}
	}
}

// place notes where a partition is. A directory without a log is no partition, whatever its name.
func (in *inspection) place(f logdir.Found, s *logdir.Survey) {
	entries, err := in.FS.List(f.Path)
	if err != nil {
		in.plan.block(fmt.Sprintf("%s cannot be read (%v); run gregor as the user that owns Kafka's files", f.Path, err))
		return
	}
	if !hasLog(entries) {
		in.plan.Notes = append(in.plan.Notes, f.Path+" has no log in it and is left alone")
		return
	}
	if f.Err != nil {
		in.plan.block(fmt.Sprintf("%s/partition.metadata cannot be read (%v); restore it, or remove it if the topic's other partitions have one", f.Path, f.Err))
	}
	parts := in.found[f.Topic]
	if parts == nil {
		parts = map[int32]place{}
		in.found[f.Topic] = parts
	}
	if twin, ok := parts[f.Partition]; ok {
		in.plan.block(fmt.Sprintf("%s and %s are the same partition; move the older one away", twin.Path, f.Path))
		return
	}
	parts[f.Partition] = place{f, s}
}

func hasLog(entries []fs.DirEntry) bool {
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		digits, ok := strings.CutSuffix(e.Name(), ".log")
		return ok && len(digits) == 20
	})
}

// openedByGregor reports whether gregor has run on a directory, and Kafka has not left its broker epoch there since.
func (in *inspection) openedByGregor(s *logdir.Survey) bool {
	_, found := metadatadir.RecordedIdentity(in.FS, s.Path)
	return found && s.BrokerEpoch <= 0
}

// readMetadata reads __cluster_metadata, which is in one of the directories of Kafka in KRaft mode.
func (in *inspection) readMetadata() error {
	p := in.plan
	dirs := handover.Read(in.FS, in.Dirs)
	outdated := dirs.KRaftOutdated()
	in.metadataLost = outdated || !dirs.KafkaRan() && slices.ContainsFunc(in.surveys, in.openedByGregor)
	if outdated {
		p.Lost = append(p.Lost, "settings and quotas in "+kraft.DirName+": gregor has run since, so they may be out of date; "+
			"topics are found from their directories")
		return nil
	}
	for _, s := range in.surveys {
		if !metadatadir.HasKRaftLog(s) {
			continue
		}
		st, err := kraft.Read(in.FS, kraft.Path(s.Path))
		var damage *kraft.DamageError
		switch {
		case errors.As(err, &damage):
			p.block(fmt.Sprintf("%v; restore the file, or take the directory from another controller", damage))
			return nil
		case err != nil:
			return err
		}
		if in.image != nil {
			p.block(s.Path + " and another directory have " + kraft.DirName + "; name only directories of one broker")
		}
		if st.Torn > 0 {
			p.Notes = append(p.Notes, fmt.Sprintf("the last %d bytes of the metadata log are no whole batch and do not count, as after any unclean stop", st.Torn))
		}
		in.image, p.KRaft, p.MetadataVersion = st.Image, true, st.Image.Features["metadata.version"]
		in.planQuotas(st.Image.Quotas())
		in.planSecurity(st.Image.Security())
	}
	if in.image == nil && slices.ContainsFunc(in.surveys, isKRaft) {
		p.block("this is a broker of Kafka in KRaft mode, but " + kraft.DirName + " is in none of the directories; name the one of metadata.log.dir too, " +
			"or copy from the running cluster with gregor mirror create")
	}
	return nil
}
