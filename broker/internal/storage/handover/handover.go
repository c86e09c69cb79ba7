package handover

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/config"
	"gregor/internal/meta/kraft"
	"gregor/log/vfs"
)

const (
	// FileName is the file with a directory's saved state. Kafka ignores it.
	FileName = "gregor-handover.json"
	// ShutdownFile is the clean shutdown marker of both brokers.
	ShutdownFile = ".kafka_cleanshutdown"

	maxFileSize = 4 << 10
)

// state is the content of FileName.
type state struct {
	KRaft       bool   `json:"kraft,omitempty"`       // one of the directories has __cluster_metadata
	LogEnd      string `json:"logEnd,omitempty"`      // see logEnd; "" if unknown
	Served      bool   `json:"served,omitempty"`      // gregor has run since __cluster_metadata was current
	Exporting   bool   `json:"exporting,omitempty"`   // an export may have replaced the shutdown marker
	Clean       bool   `json:"clean,omitempty"`       // the shutdown marker stays until a broker starts
	BrokerEpoch int64  `json:"brokerEpoch,omitempty"` // of that marker

	MetadataOnly bool  `json:"metadataOnly,omitempty"` // see Import
	RetentionMs  int64 `json:"retentionMs,omitempty"`
}

// storedState adds a checksum of the state's JSON. Releases before format 8 ignore it, and write none.
type storedState struct {
	state
	Checksum *uint32 `json:"checksum"`
}

func (s state) checksum() uint32 {
	b, _ := json.Marshal(s)
	return crc32.ChecksumIEEE(b)
}

func decodeState(b []byte) (s state, valid bool) {
	var stored storedState
	if json.Unmarshal(b, &stored) != nil || stored.Checksum != nil && *stored.Checksum != stored.checksum() {
		return state{}, false
	}
	return stored.state, true
}

type directory struct {
	path    string
	saved   state
	tracked bool // saved was read from a file
	damaged bool // the file is not valid
	// The shutdown marker is present, absent, or neither if it cannot be read.
	clean, unclean bool
	hasEpoch       bool // Kafka before 3.7 writes an empty marker, and so can gregor on a full disk
	epoch          int64
}

// Dirs is a snapshot of the directories of one broker. Read them again after a method that writes.
type Dirs struct {
	// KRaft lists the directories that have __cluster_metadata.
	KRaft []string

	fs     vfs.FS
	all    []directory
	logEnd string
}

// Read reads two small files in each directory and lists __cluster_metadata. What cannot be read is no evidence.
func Read(fsys vfs.FS, paths []string) *Dirs {
	ds := &Dirs{fs: fsys}
	for _, path := range paths {
		d := directory{path: path}
		if b, err := vfs.ReadFile(fsys, filepath.Join(path, FileName), maxFileSize); err == nil {
			d.saved, d.tracked = decodeState(b)
			d.damaged = !d.tracked
		}
		var marker struct{ BrokerEpoch int64 }
		b, err := vfs.ReadFile(fsys, filepath.Join(path, ShutdownFile), maxFileSize)
		d.clean, d.unclean = err == nil, errors.Is(err, fs.ErrNotExist)
		d.hasEpoch = d.clean && json.Unmarshal(b, &marker) == nil
		d.epoch = marker.BrokerEpoch
		ds.all = append(ds.all, d)
		if _, err := fsys.Stat(kraft.Path(path)); err == nil {
			ds.KRaft = append(ds.KRaft, path)
		}
	}
	if len(ds.KRaft) == 1 {
		ds.logEnd = logEnd(fsys, kraft.Path(ds.KRaft[0]))
	}
	return ds
}

// logEnd returns the name and size of the newest segment.
func logEnd(fsys vfs.FS, dir string) string {
	entries, err := fsys.List(dir)
	if err != nil {
		return ""
	}
	newest := ""
	for _, e := range entries {
		if base, ok := strings.CutSuffix(e.Name(), ".log"); ok && len(base) == 20 {
			newest = max(newest, e.Name())
		}
	}
	info, err := fsys.Stat(filepath.Join(dir, newest))
	if newest == "" || err != nil {
		return ""
	}
	return fmt.Sprintf("%s:%d", newest, info.Size())
}

func (ds *Dirs) some(is func(directory) bool) bool { return slices.ContainsFunc(ds.all, is) }

func (ds *Dirs) tracked() bool { return ds.some(func(d directory) bool { return d.tracked }) }

func (ds *Dirs) knowsLogEnd() bool {
	return ds.some(func(d directory) bool { return d.saved.LogEnd != "" })
}

// logChanged accepts a match in any directory, since one that was offline may have an older state.
func (ds *Dirs) logChanged() bool {
	return ds.logEnd != "" && ds.knowsLogEnd() && !ds.some(func(d directory) bool { return d.saved.LogEnd == ds.logEnd })
}

func (d directory) markerChanged() bool {
	switch {
	case !d.tracked || d.saved.Exporting:
		return false
	case d.hasEpoch:
		return d.epoch != 0 && d.epoch != d.saved.BrokerEpoch
	case d.clean:
		return d.saved.Clean || !d.saved.Served
	}
	return d.unclean && d.saved.Clean
}

// Damaged returns the path of a damaged file if no other directory has the saved state, and otherwise "".
func (ds *Dirs) Damaged() string {
	i := slices.IndexFunc(ds.all, func(d directory) bool { return d.damaged })
	if i < 0 || ds.tracked() {
		return ""
	}
	return filepath.Join(ds.all[i].path, FileName)
}

// Unserved reports whether no gregor has started since the last import or export.
func (ds *Dirs) Unserved() bool {
	return ds.tracked() && !ds.some(func(d directory) bool { return d.tracked && !d.saved.Clean })
}

// KafkaRan reports whether Kafka has run since the state was saved.
func (ds *Dirs) KafkaRan() bool { return ds.logChanged() || ds.some(directory.markerChanged) }

// Undecided reports that either Kafka or an export came last, and that no saved state tells which.
func (ds *Dirs) Undecided() bool {
	return ds.logEnd != "" && !ds.knowsLogEnd() && ds.some(func(d directory) bool { return d.epoch != 0 })
}

// KRaftOutdated reports whether there is a __cluster_metadata, and gregor has run since it was last written.
func (ds *Dirs) KRaftOutdated() bool {
	return len(ds.KRaft) > 0 && !ds.logChanged() && !ds.Undecided() && ds.some(func(d directory) bool {
		markedByImport := d.saved.Clean && d.saved.BrokerEpoch == 0
		stoppedByGregor := d.hasEpoch && d.epoch == 0 && !markedByImport
		return d.saved.Served || stoppedByGregor
	})
}

// NeverHadKRaft reports whether the directories are known to have had no __cluster_metadata.
func (ds *Dirs) NeverHadKRaft() bool {
	return ds.tracked() && !ds.some(func(d directory) bool { return d.saved.KRaft })
}

// Import is what an import knows of Kafka's configuration.
type Import struct {
	// MetadataLogDir is Kafka's metadata.log.dir, if that is not one of its log.dirs.
	MetadataLogDir string
	// RetentionMs is a static broker retention above the default, or 0. It is kept until the first start.
	RetentionMs int64
}

// HasRetention reports whether a broker's retention time is configured at all.
func HasRetention(server *config.Server) bool {
	entries := server.DescribeBroker([]string{"log.retention.ms", "log.retention.minutes", "log.retention.hours"})
	return slices.ContainsFunc(entries, func(e config.Entry) bool { return e.Source != config.SourceDefault })
}

// Import returns what was given to MarkImported.
func (ds *Dirs) Import() (i Import) {
	for _, d := range ds.all {
		if d.saved.MetadataOnly {
			i.MetadataLogDir = d.path
		}
		if d.saved.RetentionMs != 0 {
			i.RetentionMs = d.saved.RetentionMs
		}
	}
	return i
}
