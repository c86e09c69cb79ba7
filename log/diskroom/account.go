package diskroom

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/dustin/go-humanize"
)

// Use says what becomes of the bytes that a job writes. That decides how much of the disk it may take.
type Use uint8

const (
	// Replacement is a copy whose original is deleted afterwards. It leaves the space that producers need, except for
	// what it repays.
	Replacement Use = iota
	// Addition is data that stays. It also keeps the disk below the point where records are deleted early.
	Addition
	// Rescue is records that would otherwise be lost, or that the cluster cannot work without. It may take all space.
	Rescue
)

// Negligible is the size up to which a single write needs no claim. Such writes keep pace with producers, or are needed
// in order to delete.
const Negligible = 64 << 10

// Account is the space of one file system.
type Account interface {
	// Open returns an empty claim. expected is about what the job will write, and only serves its error message.
	Open(use Use, expected int64) Claim
	// Available returns how much a new claim would get at once.
	Available(use Use) int64
	// Hold notes bytes that are on the disk for a short time only. When space is short, the account calls remove. It
	// holds no lock then, and may call it again until the entry has ended.
	//
	// remove is nil for a buffer without a name. Its entry ends with Keep, because the next buffer takes its space
	// before the account can see that space come back.
	Hold(bytes int64, remove func()) Entry
	// RemoveDeleted calls those functions now. The caller holds no lock of a log.
	RemoveDeleted()
	// RejectsProducers reports whether producers wait for space.
	RejectsProducers() bool
}

// Entry is passing use of a disk. The first call of either method ends it, and later ones do nothing.
type Entry interface {
	// Keep says that no space is expected back, usually because the bytes stay on the disk.
	Keep()
	// Free says that the bytes are about to be removed. It must come before the removal, because the account counts
	// them as free until it sees their space come back.
	Free()
}

// Claim is the space of a running job. Reserve and Take may remove the deleted files of any log and wait for their
// space, so the caller must hold no lock of a log. Their errors are a *Shortage and those of ctx.
type Claim interface {
	Entry
	// Repays says by how many bytes the copy of a Replacement is smaller than its original. It may borrow as many from
	// the space that producers need. The call comes before Reserve.
	Repays(bytes int64)
	// Reserve sets space aside for bytes that Take will ask for later.
	Reserve(ctx context.Context, bytes int64) error
	// Take accounts for bytes that the job is about to write. It also fails within a reservation, and for 0 bytes, if
	// the space is needed by producers. The job must then remove what it has written, and try again later.
	Take(ctx context.Context, bytes int64) error
}

// Writer returns a writer that takes each write from a claim before it passes it on to w.
func Writer(ctx context.Context, claim Claim, w io.Writer) io.Writer { return &writer{ctx, claim, w} }

type writer struct {
	ctx   context.Context
	claim Claim
	to    io.Writer
}

func (w *writer) Write(b []byte) (int, error) {
	if err := w.claim.Take(w.ctx, int64(len(b))); err != nil {
		return 0, err
	}
	return w.to.Write(b)
}

// ErrShortage matches every *Shortage.
var ErrShortage = errors.New("it waits for room")

// Shortage is the error of a job that does not fit.
type Shortage struct {
	Dir             string // a log directory on the disk
	Need, Available int64
}

func (s *Shortage) Error() string {
	return fmt.Sprintf("%v: it needs up to %s on the disk of %s, which can spare %s", ErrShortage,
		humanize.IBytes(uint64(s.Need)), s.Dir, humanize.IBytes(uint64(s.Available)))
}

// Unwrap returns ErrShortage.
func (*Shortage) Unwrap() error { return ErrShortage }

// Lacks reports whether err is, or wraps, a *Shortage.
func Lacks(err error) bool { return errors.Is(err, ErrShortage) }

// Keeper is implemented by the file system of a broker.
type Keeper interface {
	// AccountOf returns the account of the disk that holds path. It is Unlimited if the disk has no log directory.
	AccountOf(path string) Account
}

// Of returns the account of path if fsys is a Keeper, and otherwise Unlimited.
func Of(fsys any, path string) Account {
	if keeper, ok := fsys.(Keeper); ok {
		return keeper.AccountOf(path)
	}
	return Unlimited{}
}

// Unlimited is an Account, and a Claim, that grants everything.
type Unlimited struct{}

// Open implements Account.
func (Unlimited) Open(Use, int64) Claim { return Unlimited{} }

// Available implements Account.
func (Unlimited) Available(Use) int64 { return math.MaxInt64 }

// Hold implements Account.
func (Unlimited) Hold(int64, func()) Entry { return Unlimited{} }

// RemoveDeleted implements Account.
func (Unlimited) RemoveDeleted() {}

// RejectsProducers implements Account.
func (Unlimited) RejectsProducers() bool { return false }

// Keep implements Entry.
func (Unlimited) Keep() {}

// Free implements Entry.
func (Unlimited) Free() {}

// Repays implements Claim.
func (Unlimited) Repays(int64) {}

// Reserve implements Claim.
func (Unlimited) Reserve(context.Context, int64) error { return nil }

// Take implements Claim.
func (Unlimited) Take(context.Context, int64) error { return nil }
