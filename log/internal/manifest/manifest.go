package manifest

import (
	"errors"
	"io/fs"
	"iter"
	"maps"
	"path/filepath"
	"strconv"

	"gregor/internal/invariants"
	"gregor/log/atomicfile"
	"gregor/log/vfs"
)

// Names in a log directory. The seal is hidden, so that it outlasts an "rm -r *-delete" that frees a disk.
const (
	FileName = "gregor-manifest"
	SealName = ".gregor-0.00000000000000000000000000000000-delete"
)

const (
	maxSize = 1 << 30
	// minGrowth keeps a small manifest from being written anew all the time.
	minGrowth = 64 << 10
)

// NoOffset stands for a checkpoint that does not list the partition.
const NoOffset = -1

// Key names a partition.
type Key struct {
	Topic     string
	Partition int32
}

// Entry is what is known of a partition.
type Entry struct {
	TopicID  [16]byte
	Offsets  [4]int64 // those of Kafka's checkpoint files
	Contents string   // see log.Log.Contents
}

func noEntry() Entry { return Entry{Offsets: [4]int64{NoOffset, NoOffset, NoOffset, NoOffset}} }

// Manifest is that of one log directory.
type Manifest struct {
	fs      vfs.FS
	dir     string
	doubt   error
	entries map[Key]Entry
	changed map[Key]bool // since the last commit; true if the contents have

	number    int64 // of the last commit
	sealed    int64 // the number in the seal, 0 if there is none
	size      int   // of the file, 0 if it has to be written anew
	firstSize int   // up to the end of its first commit
	unsynced  bool
}

// Reasons not to believe a manifest.
var (
	ErrNone    = errors.New("there is none")
	ErrForeign = errors.New("another broker has used the directory")
	ErrDamaged = errors.New("it is missing, damaged or outdated")
)

// Read returns the manifest of dir, which is empty unless it is trusted. It changes nothing.
func Read(fsys vfs.FS, dir string) (*Manifest, error) {
	file, err := vfs.ReadFile(fsys, filepath.Join(dir, FileName), maxSize)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	m := &Manifest{fs: fsys, dir: dir, changed: map[Key]bool{}}
	if err := m.readSeal(); err != nil {
		return nil, err
	}
	switch intact := m.load(file); {
	case m.sealed == 0 && len(file) == 0:
		m.doubt = ErrNone
	case m.sealed == 0:
		m.doubt = ErrForeign
	case intact == 0 || m.number < m.sealed:
		m.doubt = ErrDamaged
	case intact == len(file) && m.number == m.sealed:
		m.size = intact
	default:
		m.unsynced = true // a killed process has left it
	}
	if m.doubt != nil {
		m.entries, m.number = map[Key]Entry{}, max(m.number, m.sealed)
	}
	return m, nil
}

// Doubt returns why Read has not believed the file, or nil.
func (m *Manifest) Doubt() error { return m.doubt }

// Trusted reports whether Read has believed the file. Then no other broker has run in the directory since this release.
func (m *Manifest) Trusted() bool { return m.doubt == nil }

// All returns the entries. Set may be called for them meanwhile.
func (m *Manifest) All() iter.Seq2[Key, Entry] { return maps.All(m.entries) }

// Get returns the entry of a partition. That of an unknown one has NoOffset and nothing else.
func (m *Manifest) Get(key Key) Entry {
	if e, ok := m.entries[key]; ok {
		return e
	}
	return noEntry()
}

// Set changes an entry with the next Commit.
func (m *Manifest) Set(key Key, e Entry) {
	if old := m.Get(key); e != old {
		m.changed[key] = m.changed[key] || e.Contents != old.Contents
		m.store(key, e)
	}
}

func (m *Manifest) store(key Key, e Entry) {
	if e == noEntry() {
		delete(m.entries, key)
	} else {
		m.entries[key] = e
	}
}

// HasChanges reports whether Set has changed anything since the last Commit.
func (m *Manifest) HasChanges() bool { return len(m.changed) > 0 }

// Commit writes the changes, all or none. Unless it does so durably, a power cut may undo them.
func (m *Manifest) Commit(durably bool) (err error) {
	if !m.HasChanges() && !(durably && m.unsynced) {
		return nil
	}
	m.number++
	if m.size == 0 || m.size > 2*m.firstSize+invariants.Threshold("manifest-rewrite", minGrowth, 256) {
		durably, err = true, m.rewrite()
	} else if err = m.appendChanges(durably); errors.Is(err, fs.ErrNotExist) {
		durably, err = true, m.rewrite()
	}
	if err == nil && durably {
		err = m.seal()
	}
	if err != nil {
		m.size = 0
		return err
	}
	m.changed, m.unsynced = map[Key]bool{}, !durably
	return nil
}

// Remove durably deletes the file, which takes no disk space. The next Commit of a change writes all entries again.
func (m *Manifest) Remove() error {
	m.size = 0
	if err := m.fs.RemoveAll(filepath.Join(m.dir, FileName)); err != nil {
		return err
	}
	return m.fs.SyncDir(m.dir)
}

func (m *Manifest) appendChanges(durably bool) error {
	var b []byte
	for key, contents := range m.changed {
		e := m.Get(key)
		if !contents {
			e.Contents = sameContents
		}
		b = appendEntry(b, key, e)
	}
	b = endCommit(b, m.number)
	file, err := m.fs.Open(filepath.Join(m.dir, FileName))
	if err != nil {
		return err
	}
	_, err = file.WriteAt(b, int64(m.size))
	if err == nil && durably {
		err = file.Sync()
	}
	m.size += len(b)
	return errors.Join(err, file.Close())
}

func (m *Manifest) rewrite() error {
	var b []byte
	for key, e := range m.entries {
		b = appendEntry(b, key, e)
	}
	b = append([]byte(header), endCommit(b, m.number)...)
	if err := atomicfile.Replace(m.fs, filepath.Join(m.dir, FileName), b); err != nil {
		return err
	}
	m.size, m.firstSize = len(b), len(b)
	return m.fs.SyncDir(m.dir)
}

func (m *Manifest) readSeal() error {
	entries, err := m.fs.List(filepath.Join(m.dir, SealName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if len(entries) == 1 {
		m.sealed, _ = strconv.ParseInt(entries[0].Name(), 10, 64) // 0 for a file of Kafka's
	}
	return err
}

// seal notes that the last commit is durable. The rename needs no sync, because a lower number is still true.
func (m *Manifest) seal() error {
	dir := filepath.Join(m.dir, SealName)
	name := func(number int64) string { return filepath.Join(dir, strconv.FormatInt(number, 10)) }
	if m.sealed == 0 || m.fs.Rename(name(m.sealed), name(m.number)) != nil {
		if err := errors.Join(m.fs.RemoveAll(dir), m.fs.MkdirAll(dir)); err != nil {
			return err
		}
		file, err := m.fs.Create(name(m.number))
		if err != nil {
			return err
		}
		if err := errors.Join(file.Close(), m.fs.SyncDir(dir), m.fs.SyncDir(m.dir)); err != nil {
			return err
		}
	}
	m.sealed = m.number
	return nil
}
