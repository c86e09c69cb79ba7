package control

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/mirror/remote"
	"gregor/internal/admin/inventory"
	"gregor/internal/config/systemtopic"
	"gregor/internal/protocol/mirrorapi"
)

// Schemas travel as the records of their topic. This file sees to it that no id comes to mean two schemas.

// schemaIDsQuestion is what a mirror asks its source for the highest schema id of each context.
const schemaIDsQuestion = relay.Question[struct{}, map[string]int32]("mirror.schema_ids")

const (
	// maxSchemaContexts limits the nodes that a source can make this cluster create.
	maxSchemaContexts = 10_000

	importAdvice = "import the source's schemas with their ids, unless the records use none, and add " +
		systemtopic.Schemas + " to the link's --exclude"
)

func (m *Manager) schemaIDs(ctx context.Context, req api.Request, _ struct{}) (map[string]int32, error) {
	if err := req.Check(api.Read, api.Topic(systemtopic.Schemas)); err != nil {
		return nil, err
	}
	return metanode.SchemaIDs(ctx, m.Tree)
}

// copySchemaIDs stores the highest ids of the copied records, and those that a gregor tells, which may be higher.
func (r *round) copySchemaIDs(ctx context.Context, _ []topic) error {
	if !r.includes(systemtopic.Schemas) {
		return r.checkSchemasCopied(ctx)
	}
	summary, err := r.retireCopiedIDs(ctx)
	if err != nil && r.final { // otherwise the next round or the failover asks again
		return err
	}
	if summary.ReadOnly {
		r.lacks(inventory.Gap{
			Level: inventory.Closes, Topic: systemtopic.Schemas,
			What: "the source's registry is READONLY, so the one here would refuse new schemas too",
			Fix:  `send {"mode":"READWRITE"} with PUT /mode to the source's registry, or after the move to the one here`,
		})
	}
	return r.askSchemaIDs(ctx)
}

func (r *round) askSchemaIDs(ctx context.Context) error {
	if isGregor, err := r.client.IsGregor(ctx); !isGregor {
		return err
	}
	highest, err := remote.Ask(ctx, r.client, schemaIDsQuestion, struct{}{}, "READ on topic "+systemtopic.Schemas)
	if err != nil {
		return r.unknownIfRefused(fmt.Errorf("reading the highest ids: %w", err))
	}
	return r.raiseSchemaIDs(ctx, highest)
}

func (w *worker) raiseSchemaIDs(ctx context.Context, highest map[string]int32) error {
	if len(highest) > maxSchemaContexts {
		return fmt.Errorf("the source has %d schema contexts, and a link copies at most %d", len(highest), maxSchemaContexts)
	}
	for schemaContext, id := range highest {
		if err := metanode.RaiseSchemaID(ctx, w.Tree, schemaContext, id); err != nil {
			return err
		}
	}
	return nil
}

// checkSchemasCopied holds up the promotion of other topics until the schemas of their records are here.
func (r *round) checkSchemasCopied(ctx context.Context) error {
	const name = systemtopic.Schemas
	local := r.Catalog.ByName(name)
	if !r.final || local == nil || linkOf(local) == "" || r.listing[name].Name == "" || r.definition.excludesTopic(name) {
		return nil
	}
	if record, err := r.recordOfCopy(ctx, local); record == nil {
		return err
	}
	end, err := r.schemasEnd(ctx)
	if err != nil {
		return err
	}
	state, _ := link.ParseTopic(local.Config().Mirror)
	replies, _ := askAll(ctx, r.Self(), extentsQuestion, []string{name}, r.manager.extents) // only the leader's counts
	for _, reply := range replies {
		if reply.Value[name][0].End >= end && state.State != mirrorapi.Failed {
			return nil
		}
	}
	return fmt.Errorf("the records may use schemas that are not here yet, because the copy of %s is behind", name)
}

func (c *comparison) schemasEnd(ctx context.Context) (int64, error) {
	const name = systemtopic.Schemas
	ends, err := c.client.Ends(ctx, map[string]remote.Topic{name: c.listing[name]})
	if err != nil {
		return 0, err
	}
	if ends[name][0] < 0 {
		return 0, errors.New(name + " has no leader at the source")
	}
	return ends[name][0], nil
}

// compareSchemas names what includeNeeded cannot see.
func (c *comparison) compareSchemas(ctx context.Context) error {
	const name = systemtopic.Schemas
	if c.definition.excludesTopic(name) || len(c.names) == 0 {
		return nil
	}
	if c.planning && c.sharesRegistry() {
		c.notice(name + " is copied too, so the registry here is read-only until that is promoted; while other " +
			"applications register at the source, promote topics by name")
	}
	if _, listed := c.listing[name]; listed {
		return nil
	}
	hidden := inventory.Gap{
		Kind: inventory.Schemas, Level: inventory.Unknown, What: "the link's user may not see whether the source has " + name,
		Fix:    "allow it READ and DESCRIBE_CONFIGS on that topic, or add it to the link's --exclude",
		Update: inventory.UpdateExclude,
	}
	isHidden := slices.ContainsFunc(c.previous, func(g inventory.Gap) bool { return g.What == hidden.What })
	if c.thorough { // the source logs each denial
		err := c.client.CheckReadable(ctx, []string{name})
		isHidden = errors.As(err, new(remote.Denial))
		if err != nil && !isHidden {
			return err
		}
	}
	if isHidden {
		c.lacks(hidden)
	}
	return nil
}

// comparePromotedSchemas is for an application that moves after the registry has.
func (c *comparison) comparePromotedSchemas(ctx context.Context, stop *link.Stop) error {
	end, err := c.schemasEnd(ctx)
	if err == nil && len(stop.Forks) > 0 && end > stop.Forks[0] {
		c.lacksNeeded(systemtopic.Schemas, inventory.Missing, "have changed there since their promotion", importAdvice)
	}
	return err
}

// sharesRegistry reports whether the link takes the schemas along, while other applications stay at the source.
func (c *comparison) sharesRegistry() bool {
	_, copied := c.definition.records[systemtopic.Schemas]
	if c.needed[systemtopic.Schemas] == nil && (!copied || c.definition.matchTopic(systemtopic.Schemas)) {
		return false
	}
	for name := range c.listing {
		_, has := c.definition.records[name]
		if !has && !c.definition.matchTopic(name) && !strings.HasPrefix(name, "_") {
			return true
		}
	}
	return false
}

func hasSchemas(topics []topic) bool { return slices.Contains(namesOf(topics), systemtopic.Schemas) }

// skipSchemaIDs keeps the registry here away from the ids that the source has given out unseen, or will give out. It
// does nothing unless the schemas are among the topics that are about to stop.
func (w *worker) skipSchemaIDs(ctx context.Context, topics []topic) error {
	if !hasSchemas(inState(topics, mirrorapi.Mirroring, mirrorapi.Paused, mirrorapi.Failed)) {
		return nil
	}
	_, unread := w.retireCopiedIDs(ctx)
	highest, err := metanode.SchemaIDs(ctx, w.Tree)
	if err != nil {
		return err
	}
	if unread != nil && slices.Max(slices.Collect(maps.Values(highest))) == 0 { // no round has stored an id either
		return refuse("the highest schema id is not known, so ids could be reused (%v); try again, or name the topics "+
			"other than %s", unread, systemtopic.Schemas)
	}
	for schemaContext, id := range highest {
		if err := metanode.RaiseSchemaID(ctx, w.Tree, schemaContext, metanode.SchemaIDBeyond(id)); err != nil {
			return err
		}
	}
	return nil
}

// registryWarnings is for a stop of these topics.
func (w *worker) registryWarnings(topics []topic) []string {
	if hasSchemas(topics) || !hasSchemas(unpromoted(w.topics())) {
		return nil
	}
	return []string{systemtopic.Schemas + " stays a mirror, so register new schemas at the source until you promote it"}
}
