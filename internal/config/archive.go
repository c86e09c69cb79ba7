package config

import (
	"path/filepath"
	"time"

	"gregor/internal/protocol/topickey"
)

const (
	archiveDir = "gregor.archive.dir"
)

func archiveKeys() []key {
	return []key{
		{name: archiveDir, typ: String, null: true, access: Unrelated(),
			doc: "Folder for the expired segments of topics with gregor.archive. It must be outside log.dirs. " +
				"The brokers of a cluster may share one."},
		{name: "gregor.archive.compression", typ: String, def: "none", rule: oneOf{"none", "zstd"}, access: Unrelated(),
			doc: "Compression of each archived segment as a whole."},
		{name: "gregor.archive.retention.ms", typ: Long, def: "-1", rule: atLeast(-1), access: Unrelated(),
			doc: "Milliseconds that a segment stays in the archive, from when it was archived. -1 is for ever."},
	}
}

func topicArchiveKeys() []TopicKey {
	return []TopicKey{{
		key: key{name: topickey.Archive, def: "false", hidden: true,
			doc: "Copy expired segments to gregor.archive.dir before retention deletes them."},
		field: field(func(t *Topic, v bool) { t.Archive = v }),

		OlderBrokers: OlderBrokers{
			// The archive came in the same release as delayed delivery.
			Capability: DeliveryCapability, OnlyIf: "true",
			Harm: "would delete expired segments without archiving them",
		},
		Mirror:   Copied,
		InKafka:  InKafka{Ignored: true, OnlyIf: "true", Deletes: "expired records without archiving them"},
		Internal: unrestricted(),
		Cleanup:  Cleanup{Decides: Yes, UsesState: Yes, BlocksImport: No, Holds: No},
		Depends: Dependencies{
			check: checkArchive, Rule: ArchiveRule, MainKey: NoMainKey, Feature: ArchiveFeature,
		},
	}, {
		key: key{name: topickey.Restoring, def: "false", hidden: true,
			doc: "Set by gregor data archive restore while it runs. The topic then takes only batches that " +
				"name their offsets."},
		field: field(func(t *Topic, v bool) { t.Restoring = v }),

		OlderBrokers: OlderBrokers{Unchecked: "only a restore sets it, for as long as it runs"},
		Mirror:       NeverCopied, InKafka: ignored(),
		Cleanup: noCleanup(), Internal: mustBe("false"),
		Depends: Dependencies{check: noConflict, Rule: TieringRule, MainKey: NoMainKey, Feature: NoFeature},
	}}
}

// Archive says where and how expired segments are archived.
type Archive struct {
	Dir       string        // absolute, or empty if there is no archive
	Zstd      bool          // segments are compressed
	Retention time.Duration // negative if they stay for ever
}

// archive needs the log directories.
func (b *builder) archive() {
	s := b.server
	dir := s.text(archiveDir)
	if dir == "" {
		return
	}
	s.Archive = Archive{
		Dir:       absolute(dir),
		Zstd:      s.text("gregor.archive.compression") == "zstd",
		Retention: s.duration("gregor.archive.retention.ms"),
	}
	if mistake := pathMistake(dir); mistake != "" {
		b.warn(archiveDir, "is unlikely to be the folder that was meant: "+mistake)
	}
	for _, logs := range s.LogDirs {
		if isWithin(dir, logs) || isWithin(logs, dir) {
			b.fail(archiveDir, dir+" overlaps the log directory "+logs+"; choose a folder outside it")
		}
	}
}

// isWithin reports whether path is dir or lies below it.
func isWithin(path, dir string) bool {
	relative, err := filepath.Rel(resolved(absolute(dir)), resolved(absolute(path)))
	return err == nil && filepath.IsLocal(relative)
}

// resolved follows the symbolic links in the part of an absolute path that exists.
func resolved(path string) string {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		return target
	}
	if parent := filepath.Dir(path); parent != path {
		return filepath.Join(resolved(parent), filepath.Base(path))
	}
	return path
}

// checkArchive does not require a folder. A broker without one must still learn that a topic is archived, or it would
// delete the topic's segments; only requests that ask for an archive there are refused.
func checkArchive(t *Topic) error {
	if t.Archive && t.CleanupPolicy.Compact {
		return &TopicError{Key: topickey.Archive, text: "A compacted topic cannot be archived, because compaction " +
			"removes records before they expire. Set cleanup.policy=delete, or gregor.archive=false."}
	}
	return nil
}
