package layout

import (
	"context"
	"errors"
	"io"
	"slices"

	"golang.org/x/sync/errgroup"

	"gregor/broker/internal/tiered/objectstore"
)

// verifiers is how many segments Verify looks at together.
const verifiers = 8

// Fault is an object of a segment that is missing, too short or archived.
type Fault struct {
	Segment Name
	Key     string
	// Err is objectstore.ErrNotFound, ErrArchived or another ErrDamaged.
	Err error
}

// Listing has objects by their keys.
type Listing map[string]objectstore.Object

// Verify returns the first fault of each of the given segments, which are of one partition. That takes a listing and a
// small read for each. It does not download the batches, whose checksums the store keeps.
func Verify(ctx context.Context, store objectstore.Store, names []Name) ([]*Fault, error) {
	if len(names) == 0 {
		return nil, nil
	}
	// Not every server lists storage classes. Lifecycle rules go by age, so the oldest segment is read in any case, and
	// all are if that one is archived.
	listing := Listing{}
	_, oldest, err := listing.Read(ctx, store, names[0])
	if err != nil {
		return nil, err
	}
	if oldest == nil || !errors.Is(oldest.Err, objectstore.ErrArchived) {
		for o, err := range store.List(ctx, names[0].PartitionPrefix()) {
			if err != nil {
				return nil, err
			}
			listing[o.Key] = o
		}
	}
	faults := make([]*Fault, len(names))
	faults[0] = oldest
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(verifiers)
	for i := 1; i < len(names); i++ {
		group.Go(func() (err error) {
			_, faults[i], err = listing.Read(ctx, store, names[i])
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(faults, func(f *Fault) bool { return f == nil }), nil
}

// Read returns the manifest of a segment, or its first fault.
func (l Listing) Read(ctx context.Context, store objectstore.Store, name Name) (*Manifest, *Fault, error) {
	m, err := ReadManifest(ctx, store, name)
	fault, err := faultOf(name, name.Manifest(), err)
	if m != nil {
		fault, err = l.Check(ctx, store, m)
	}
	return m, fault, err
}

// Check returns the first fault among the objects that a manifest describes, or nil. It reads from those that are not
// listed as they should be, because a listing can be out of date and a cold object can have been restored.
func (l Listing) Check(ctx context.Context, store objectstore.Store, m *Manifest) (*Fault, error) {
	name := m.Segment.Name
	if o := l[name.Log()]; m.Size > 0 && (o.Size != m.Size || o.Cold) {
		if err := drain(m.OpenLog(ctx, store, m.Size-1, 1)); err != nil {
			return faultOf(name, name.Log(), err)
		}
	}
	if o := l[name.Indexes()]; o.Size != m.Indexes.Size()+trailerBytes || o.Cold {
		return faultOf(name, name.Indexes(), drain(m.OpenIndexes(ctx, store)))
	}
	return nil, nil
}

func faultOf(name Name, key string, err error) (*Fault, error) {
	if errors.Is(err, objectstore.ErrNotFound) || errors.Is(err, objectstore.ErrDamaged) {
		return &Fault{Segment: name, Key: key, Err: err}, nil
	}
	return nil, err
}

func drain(body io.ReadCloser, err error) error {
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, body)
	return errors.Join(err, body.Close())
}

// Describe says what is wrong with the object, as in "the object is missing", and how to get it back.
func (f *Fault) Describe() (state, fix string) {
	const putBack = "put it back from an earlier version or a copy of the store"
	switch {
	case errors.Is(f.Err, objectstore.ErrNotFound):
		return "missing", putBack
	case errors.Is(f.Err, objectstore.ErrArchived):
		return "archived", "remove the lifecycle rule and restore the object to a readable storage class"
	}
	return "too short or damaged", putBack
}
