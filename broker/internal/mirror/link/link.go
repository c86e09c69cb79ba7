package link

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"gregor/internal/meta"
)

// Root has a child for each link. It does not exist until the first is created.
const Root = "/gregor/mirrors"

// formatVersion is the version of the nodes below Root.
const formatVersion = 1

// Path returns the node of a link.
func Path(name string) string { return Root + "/" + name }

// Link is a link as it is stored.
type Link struct {
	Name        string `json:"-"`
	NodeVersion int32  `json:"-"`

	ClusterID string `json:"cluster_id"` // of the source
	// Source is the mirrorapi.Source as Seal returns it. The three fields after it repeat what users may see of it.
	Source    string   `json:"source"`
	Servers   []string `json:"servers"`
	Protocol  string   `json:"protocol"`
	Mechanism string   `json:"mechanism,omitempty"`

	Topics  string `json:"topics"`
	Exclude string `json:"exclude,omitempty"`
	Groups  string `json:"groups,omitempty"`
	ACLs    bool   `json:"acls,omitempty"`
	Rate    int64  `json:"rate,omitempty"` // bytes a second for each broker; 0 is no limit
	Paused  bool   `json:"paused,omitempty"`
	Stopped bool   `json:"stopped,omitempty"`

	// Revision is the CurrentRevision of the gregor that created the link, or last updated it.
	Revision    int  `json:"revision,omitempty"`
	Credentials bool `json:"credentials,omitempty"`
	// These patterns add keys to the list of topic settings that are not copied, and take keys from it.
	ExcludeSettings string `json:"exclude_settings,omitempty"`
	IncludeSettings string `json:"include_settings,omitempty"`
}

// CurrentRevision grows when links begin to copy more, so that an upgrade does not change what a link does.
const CurrentRevision = 1

// Legacy reports whether the link copies only records, a fixed list of topic settings, group offsets and ACLs.
func (l Link) Legacy() bool { return l.Revision == 0 }

// Names returns the names of the links, sorted.
func Names(ctx context.Context, tree meta.Tree) ([]string, error) {
	names, err := tree.Children(ctx, Root)
	if errors.Is(err, meta.ErrNoNode) {
		return nil, nil
	}
	return names, err
}

// Read returns a link, or meta.ErrNoNode.
func Read(ctx context.Context, tree meta.Tree, name string) (l Link, err error) {
	version, err := ReadNode(ctx, tree, Path(name), &l)
	l.Name, l.NodeVersion = name, version
	return l, err
}

// node is the envelope of everything that is stored below Root.
type node struct {
	Version int `json:"version"`
	Value   any `json:"value"`
}

// Encode returns the content of a node below Root.
func Encode(value any) []byte {
	data, _ := json.Marshal(node{formatVersion, value}) // the stored types always have an encoding
	return data
}

// ReadNode decodes what Encode has written, and returns the version of the node.
func ReadNode(ctx context.Context, tree meta.Tree, path string, value any) (int32, error) {
	data, version, err := tree.Get(ctx, path)
	if err != nil {
		return 0, err
	}
	if n := (node{Value: value}); json.Unmarshal(data, &n) != nil || n.Version != formatVersion {
		return 0, fmt.Errorf("%w: %s is damaged, or was written by a later gregor", meta.ErrBadNode, path)
	}
	return version, nil
}
