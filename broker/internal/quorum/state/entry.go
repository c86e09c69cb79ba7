package state

import (
	"bytes"
	"fmt"

	"gregor/broker/internal/quorum/rpc"
	"gregor/internal/meta"
)

// MaxEntry is the size of the largest entry. It has room for every change that ZooKeeper accepts by default.
const MaxEntry = 1<<20 + 64<<10

// entryFormat is the first number of an entry. The second is its kind.
const entryFormat = 1

// The kinds of entries. These values and those below are stored, so they never change.
const (
	kindBeginSession = 1
	kindEndSession   = 2
	kindMulti        = 3
)

// The kinds of ops in a Multi. Each is followed by a path, a version and data.
const (
	opCreate           = 1
	opCreateEphemeral  = 2
	opCreateSequential = 3
	opSet              = 4
	opDelete           = 5
	opCheck            = 6
)

// BeginSession returns the entry that gives a member a session. It ends any other session of the same node id at once,
// so a restarted node does not wait for its old one to expire. If the session with this incarnation is alive, the entry
// changes nothing and can therefore be sent twice.
func BeginSession(member rpc.Member, incarnation uint64) []byte {
	b := appendNumbers(nil, entryFormat, kindBeginSession)
	return appendNumbers(appendMember(b, member), incarnation)
}

// EndSession returns the entry that ends a session, if it is alive, and deletes its ephemeral nodes.
func EndSession(session uint64) []byte {
	return appendNumbers(nil, entryFormat, kindEndSession, session)
}

// Multi returns the entry that does all ops or none, or an error that matches [meta.ErrTooLarge].
//
// seq numbers the Multis of a session. One that is repeated has no effect and returns its first result. floor is the
// lowest seq for which the sender still waits. From this entry on, lower ones fail with [ErrAbandoned] and their
// results are forgotten. A Multi without ops only raises the floor.
func Multi(session, seq, floor uint64, ops []meta.Op) ([]byte, error) {
	b := appendNumbers(nil, entryFormat, kindMulti, session, seq, floor, uint64(len(ops)))
	for i := range ops {
		op := &ops[i]
		b = appendString(appendNumbers(b, opKind(op)), op.Path())
		b = appendString(appendNumbers(b, uint64(uint32(op.Version()))), op.Data())
	}
	if len(b) > MaxEntry {
		return nil, fmt.Errorf("changing %d nodes: %w: %d bytes, the quorum takes %d",
			len(ops), meta.ErrTooLarge, len(b), MaxEntry)
	}
	return b, nil
}

func opKind(op *meta.Op) uint64 {
	switch {
	case op.Kind() == meta.OpSet:
		return opSet
	case op.Kind() == meta.OpDelete:
		return opDelete
	case op.Kind() == meta.OpCheck:
		return opCheck
	case op.Life() == meta.Ephemeral:
		return opCreateEphemeral
	case op.Life() == meta.Sequential:
		return opCreateSequential
	}
	return opCreate
}

// Check returns the error with which an entry would stop a Machine. A leader must check what it receives from the
// network before it appends it to the log.
func Check(entry []byte) error {
	_, err := decodeEntry(entry)
	return err
}

// command is a decoded entry.
type command struct {
	kind                uint64
	member              rpc.Member
	incarnation         uint64
	session, seq, floor uint64
	ops                 []meta.Op
}

func decodeEntry(entry []byte) (command, error) {
	if len(entry) > MaxEntry {
		return command{}, fmt.Errorf("%w: an entry has %d bytes, at most %d are allowed",
			meta.ErrDamaged, len(entry), MaxEntry)
	}
	d := &decoder{from: bytes.NewReader(entry)}
	if format := d.uint64(); format > entryFormat {
		return command{}, newerFormat("an entry", format, entryFormat)
	} else if format != entryFormat {
		d.fail("format %d does not exist", format)
	}
	c := command{kind: d.uint64()}
	switch c.kind {
	case kindBeginSession:
		c.member, c.incarnation = d.member(), d.uint64()
	case kindEndSession:
		c.session = d.uint64()
	case kindMulti:
		c.session, c.seq, c.floor = d.uint64(), d.uint64(), d.uint64()
		for n := d.uint64(); n > 0 && d.err == nil; n-- {
			c.ops = append(c.ops, d.op())
		}
	default:
		d.fail("kind %d does not exist", c.kind)
	}
	if d.end(); d.err != nil {
		return command{}, fmt.Errorf("%w: malformed entry: %w", meta.ErrDamaged, d.err)
	}
	return c, nil
}

func (d *decoder) op() meta.Op {
	kind, path, version, data := d.uint64(), d.string(MaxEntry), d.int32(), bytes.Clone(d.bytes(MaxEntry))
	switch kind {
	case opCreate:
		return meta.CreateOp(path, data, meta.Persistent)
	case opCreateEphemeral:
		return meta.CreateOp(path, data, meta.Ephemeral)
	case opCreateSequential:
		return meta.SequentialOp(path, data)
	case opSet:
		return meta.SetOp(path, data, version)
	case opDelete:
		return meta.DeleteOp(path, version)
	case opCheck:
		return meta.CheckOp(path, version)
	}
	d.fail("op kind %d does not exist", kind)
	return meta.Op{}
}

func newerFormat(what string, found, known uint64) error {
	return fmt.Errorf("%w: %s has format %d, and this release reads format %d; upgrade gregor on this node",
		ErrNewerFormat, what, found, known)
}
