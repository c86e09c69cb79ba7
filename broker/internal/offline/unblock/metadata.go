package unblock

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"gregor/broker/internal/core/decision"
	"gregor/broker/internal/quorum/store"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/internal/meta"
)

const withoutSettings = "the topics are found again from their directories and keep all records, " +
	"but their settings, users, ACLs and quotas are lost"

// unusableMetadata finds what is wrong with the embedded metadata.
func (n *Node) unusableMetadata(ctx context.Context) ([]decision.Item, error) {
	if dir, err := store.Find(n.dirs...); dir != "" || err != nil || n.conf.ZooKeeper.Connect != "" {
		return nil, err
	}
	err := n.checkEmbedded(ctx)
	if lost, ok := errors.AsType[*metadatadir.LostError](err); ok {
		return []decision.Item{n.lostMetadata(lost)}, nil
	}
	if node, ok := errors.AsType[*metadatadir.NodeError](err); ok {
		return []decision.Item{n.metadataOfCluster(node)}, nil
	}
	if twins, ok := errors.AsType[*metadatadir.TwinError](err); ok {
		return []decision.Item{n.twinMetadata(twins)}, nil
	}
	if outdated, ok := errors.AsType[*metadatadir.OutdatedError](err); ok {
		return []decision.Item{n.outdatedMetadata(outdated)}, nil
	}
	if !errors.Is(err, meta.ErrDamaged) {
		return nil, err
	}
	return []decision.Item{{
		Stake: filepath.Join(metadatadir.First(n.fs, n.conf), meta.FileName) + " is damaged",
		Choices: []decision.Choice{
			decision.Advice("lose nothing: put a good copy in its place"),
			choice("rebuild", "set it aside; at the next start "+withoutSettings, n.setEmbeddedAside()),
		},
	}}, nil
}

// checkEmbedded makes the checks of a start, in their order.
func (n *Node) checkEmbedded(ctx context.Context) error {
	if !n.conf.InCluster() {
		if err := metadatadir.CheckNotNode(ctx, n.fs, n.dirs); err != nil {
			return err
		}
	}
	location, err := metadatadir.FindConfigured(n.fs, n.conf)
	if err != nil || !location.Exists {
		return err
	}
	if len(location.Ignored) > 0 {
		return location.Twins(n.fs)
	}
	tree, err := location.Open(n.fs)
	if err != nil {
		return err
	}
	defer tree.Close()
	if !n.conf.InCluster() {
		if err := metadatadir.CheckSingle(ctx, tree, location.File()); err != nil {
			return err
		}
	}
	return location.CheckCurrent(ctx, n.fs, tree)
}

// setEmbeddedAside takes the metadata last, so that an interruption leaves the obstacle as it was.
func (n *Node) setEmbeddedAside() func() error {
	return n.setAside(n.inEachDir(metadatadir.LocationFile, meta.FileName))
}

func (n *Node) lostMetadata(lost *metadatadir.LostError) decision.Item {
	item := decision.Item{Stake: lost.Cause()}
	if _, err := n.fs.Stat(filepath.Join(lost.Home, meta.FileName)); err == nil {
		item.Choices = []decision.Choice{decision.Advice("it is still there: name that directory too")}
		return item
	}
	item.Choices = []decision.Choice{
		decision.Advice("lose nothing: mount that disk and name the directory, or put the file back from a backup"),
		choice("rebuild", "go on without it; at the next start "+withoutSettings,
			n.setAside(n.inEachDir(metadatadir.LocationFile))),
	}
	return item
}

func (n *Node) metadataOfCluster(node *metadatadir.NodeError) decision.Item {
	return decision.Item{Stake: node.Cause(), Choices: []decision.Choice{
		decision.Advice("lose nothing: give the node's usual settings with --config, to gregor serve and to this command"),
		choice("rebuild", "only if the cluster is lost for good and this node has all partitions: make it a single "+
			"broker, whose replicas may be behind; at the next start "+withoutSettings,
			func() error { return metadatadir.LeaveCluster(n.fs, n.dirs) }),
	}}
}

func (n *Node) twinMetadata(twins *metadatadir.TwinError) decision.Item {
	item := decision.Item{Stake: twins.Cause(), Choices: []decision.Choice{
		decision.Advice("compare them first: gregor data meta describe --data-dir DIR /config/topics/TOPIC"),
	}}
	files := twins.Files()
	for i, file := range files {
		others := slices.Delete(slices.Clone(files), i, i+1)
		effect := fmt.Sprintf("use %s and set the rest aside; topics and settings that it lacks do not apply", file)
		item.Choices = append(item.Choices, choice(fmt.Sprint("use-", i+1), effect, n.setAside(others)))
	}
	return item
}

func (n *Node) outdatedMetadata(outdated *metadatadir.OutdatedError) decision.Item {
	return decision.Item{Stake: outdated.Cause, Choices: []decision.Choice{
		choice("use-kafka", "if Kafka has run: set gregor's metadata aside, and then run gregor data import again",
			n.setEmbeddedAside()),
		choice("use-gregor", "keep gregor's topics and settings, and discard what Kafka has changed in them; an older "+
			"retention can delete records, so start gregor with Kafka's log.retention settings",
			n.setAside(n.inEachDir(outdated.Evidence...))),
	}}
}

// readQuorum returns the data directory that has the quorum directory, if any, and the damage of the latter.
func (n *Node) readQuorum() (dir string, damage *store.DamageError, err error) {
	if dir, _ = store.Find(n.dirs...); dir == "" { // unusableMetadata reports the error
		return "", nil, nil
	}
	if _, err = store.ReadOffline(dir); errors.As(err, &damage) {
		return dir, damage, nil
	}
	return dir, nil, err
}

func (n *Node) damagedQuorum(context.Context) ([]decision.Item, error) {
	dir, damage, err := n.readQuorum()
	if damage == nil {
		return nil, err
	}
	rebuild := func() error {
		if err := n.setEmbeddedAside()(); err != nil {
			return err
		}
		if err := metadatadir.LeaveCluster(n.fs, n.dirs); err != nil {
			return err
		}
		_, err := store.SetAside(dir)
		return err
	}
	return []decision.Item{{Stake: fmt.Sprintf("%s: %v", damage.Path, damage.Err), Choices: []decision.Choice{
		decision.Advice("lose nothing: start the node, which copies the metadata from a majority of the others"),
		decision.Advice("without a majority, run gregor cluster recover on a node whose metadata is intact or restored"),
		choice("rebuild", "only if no node has intact metadata and this one has all partitions: set it aside, and then "+
			"start this node without --cluster; "+withoutSettings, rebuild),
	}}}, nil
}

// intactQuorum returns the data directory with an intact quorum directory, or "", and whether that counts as a copy.
func (n *Node) intactQuorum() (dir string, copied bool) {
	dir, damage, err := n.readQuorum()
	if dir == "" || damage != nil || err != nil {
		return "", false // damagedQuorum reports these
	}
	_, copied = store.IsCopy(dir)
	return dir, copied
}

func (n *Node) copiedQuorum(context.Context) ([]decision.Item, error) {
	dir, copied := n.intactQuorum()
	if !copied {
		return nil, nil
	}
	return []decision.Item{{
		Stake: filepath.Join(dir, store.DirName) + " is a copy, so the node does not vote while another voter is down",
		Choices: []decision.Choice{
			decision.Advice("lose nothing: start all voters"),
			choice("vote", "only if the directory was moved, and the node has not run since it was copied: let it vote; "+
				"an older copy can elect a leader that lacks recent changes", func() error { return store.MarkOriginal(dir) }),
		},
	}}, nil
}

// copiedBroker lets the operator declare a move, which nothing on the disk tells from the restore of an older copy.
func (n *Node) copiedBroker(context.Context) ([]decision.Item, error) {
	dir := metadatadir.First(n.fs, n.conf)
	if dir == "" || n.conf.InCluster() || !metadatadir.IsCopy(dir) {
		return nil, nil
	}
	return []decision.Item{{
		Stake: dir + " is a copy, so the next start skips the offsets and ids that the original may have used since",
		Choices: []decision.Choice{
			decision.Advice("if it is a backup, or you are not sure, start the broker"),
			choice("moved", "only if the broker was stopped for the copy, and has not run since: skip nothing; after an "+
				"older copy, readers can miss new records", func() error { return metadatadir.MarkOriginal(dir) }),
		},
	}}, nil
}

// restoredSnapshot is for the copies that nothing on the disk gives away. Its choice only makes the node more careful.
func (n *Node) restoredSnapshot(context.Context) ([]decision.Item, error) {
	dir, copied := n.intactQuorum()
	if dir == "" || copied {
		return nil, nil
	}
	return []decision.Item{{
		Stake: filepath.Join(dir, store.DirName) + " counts as the original; if it is from a snapshot of the volume, " +
			"its vote can elect a leader that lacks recent changes",
		Choices: []decision.Choice{
			decision.Advice("if it is the original, start the node"),
			choice("mark", "mark it as a copy: the node joins as a new member, or waits until all voters answer",
				func() error { return store.MarkCopy(dir) }),
		},
	}}, nil
}
