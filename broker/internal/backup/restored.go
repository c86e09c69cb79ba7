package backup

import (
	"context"
	"errors"
	"slices"
	"strings"

	"gregor/internal/meta"
)

// A restore leaves these nodes in the metadata. Later backups have them too.
const (
	restoredNode = "/gregor/restored"
	// restoredEndsNode has the offsets that logs are known to have reached, also those whose records no backup has.
	restoredEndsNode = restoredNode + "/ends"
	// formerIDsNode has a line for each cluster id that this cluster continues without a loss, the oldest first.
	formerIDsNode = restoredNode + "/former-ids"

	maxFormerIDs = 1000
)

// RestoredEnds returns what the last restore has given to SetRestoredEnds.
func (t Tree) RestoredEnds() Ends { return decodeEnds(t[restoredEndsNode]) }

// SetRestoredEnds keeps the next restore from using the offsets below some ends again.
func (t Tree) SetRestoredEnds(ends Ends) { t[restoredEndsNode] = ends.encode() }

// AddFormerID notes that the restored cluster has all that the cluster with an id had.
func (t Tree) AddFormerID(id string) {
	ids := append(strings.Fields(string(t[formerIDsNode])), id)
	t[formerIDsNode] = []byte(strings.Join(ids[max(0, len(ids)-maxFormerIDs):], "\n"))
}

// ForgetFormerIDs is for a restored cluster that may lack something.
func (t Tree) ForgetFormerIDs() { delete(t, formerIDsNode) }

// Continues reports whether only restores that lost nothing lie between the cluster with an id and this one.
func Continues(ctx context.Context, tree meta.Tree, id string) (bool, error) {
	data, _, err := tree.Get(ctx, formerIDsNode)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return false, err
	}
	return slices.Contains(strings.Fields(string(data)), id), nil
}
