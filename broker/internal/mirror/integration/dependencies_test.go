package integration_test

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/problem"
	"gregor/internal/protocol/mirrorapi"
)

const schemas = "_schemas"

// withSchemas returns a source with the topics t and _schemas, whose highest schema id is 7.
func withSchemas(source *side) *side {
	source.fill("t")
	source.fill(schemas, "cleanup.policy", "compact")
	brokertest.Must(source.T, metanode.RaiseSchemaID(source.T.Context(), source.broker.Tree(), ".", 7))
	return source
}

func (s *side) wantHighestSchemaID(want int32) {
	s.T.Helper()
	if highest, err := metanode.SchemaIDs(s.T.Context(), s.broker.Tree()); highest["."] != want {
		s.T.Errorf("the highest schema ids are %v (%v), want %d", highest, err, want)
	}
}

func TestSchemasMoveWithTheirRecordsAndBack(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := withSchemas(start(t)), start(t)
		wantText(t, mirror.must(mirrorapi.Create, linkTo(source.broker.Addr())), `"name":"_schemas"`)
		if result := mirror.promoteUntil(""); len(result.Warnings) > 0 {
			t.Errorf("a complete move warns: %q", result.Warnings)
		}
		mirror.wantHighestSchemaID(7)
		mirror.write(schemas, "d")
		mirror.write("t", "d")

		back := linkTo(mirror.broker.Addr())
		back.Adopt = true
		wantText(t, source.must(mirrorapi.Create, back), "add it to --topics with --adopt")
		wantText(t, source.awaitRefusal(), schemas)
		source.must(mirrorapi.Update, mirrorapi.LinkRequest{Topics: new("t.*|_schemas"), Adopt: true})
		source.promoteUntil("")
		source.awaitValues(schemas, "a", "b", "c", "d")
	})
}

func TestOneApplicationMovesAndReturnsWhileTheRegistryStays(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := withSchemas(start(t)), start(t)
		mirror.must(mirrorapi.Create, linkTo(source.broker.Addr()))
		mirror.awaitValues(schemas, "a", "b", "c")
		source.SetTopicConfig(schemas, "gregor.read.enabled", "false")
		source.write(schemas, "d")
		mirror.promoteUntil("schemas that are not here yet", "t")
		source.SetTopicConfig(schemas, "gregor.read.enabled", "true")
		wantText(t, fmt.Sprint(mirror.promoteUntil("", "t").Warnings), "_schemas stays a mirror")
		mirror.awaitState("t", mirrorapi.Promoted)
		source.write(schemas, "e")
		mirror.awaitValues(schemas, "a", "b", "c", "d", "e")

		back := linkTo(mirror.broker.Addr())
		back.Adopt = true
		source.must(mirrorapi.Create, back)
		source.promoteUntil("")
	})
}

func TestAnApplicationThatMovesAfterTheRegistry(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := withSchemas(start(t)), start(t)
		source.fill("later")
		wantText(t, mirror.must(mirrorapi.Create, linkTo(source.broker.Addr())), "promote topics by name")
		mirror.promoteUntil("")
		mirror.awaitState(schemas, mirrorapi.Promoted)
		mirror.wantHighestSchemaID(100_007)

		source.write(schemas, "d")
		wantText(t, mirror.must(mirrorapi.Update, mirrorapi.LinkRequest{Topics: new("later")}), "have changed there")
		wantText(t, mirror.awaitRefusal(), "import the source's schemas")
	})
}

func TestATargetWithSchemasOfItsOwn(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := withSchemas(start(t)), start(t)
		mirror.CreateTopic(schemas, 1)
		wantText(t, mirror.must(mirrorapi.Create, linkTo(source.broker.Addr())), "may mean other schemas")
		mirror.broker.AwaitStuck(problem.MirrorStateMissing, schemas)
		wantText(t, mirror.awaitRefusal(), "--exclude")
		mirror.must(mirrorapi.Update, mirrorapi.LinkRequest{Exclude: new(schemas)})
		mirror.broker.AwaitUnstuck(problem.MirrorStateMissing)
		wantText(t, fmt.Sprint(mirror.promoteUntil("").Warnings), "are excluded")
	})
}

func TestSchemasThatTheSourceHides(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := withSchemas(startWithACLs(t)), start(t)
		source.allow("copy", api.Read, api.Topic("t"))
		source.allow("copy", api.DescribeConfigs, api.Topic("t"))
		wantText(t, mirror.must(mirrorapi.Create, loginAt(source, "copy")), "may not see whether the source has _schemas")
		mirror.awaitWarning("may not see whether")
		source.allow("copy", api.Read, api.Topic(schemas))
		wantText(t, mirror.awaitRefusal(), "allow it READ and DESCRIBE_CONFIGS")
		source.allow("copy", api.DescribeConfigs, api.Topic(schemas))
		mirror.awaitValues(schemas, "a", "b", "c")
	})
}

func TestALegacyLinkTakesSchemasOnlyAfterAnUpdate(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := linked(t)
		l, err := link.Read(t.Context(), mirror.broker.Tree(), "old")
		brokertest.Must(t, err)
		l.Revision = 0
		mirror.broker.Change(meta.SetOp(link.Path("old"), link.Encode(l), meta.AnyVersion))
		mirror.broker.Stop()
		source.fill(schemas)
		mirror = startIn(t, mirror.broker.DataDir())
		mirror.awaitWarning(`"_schemas"; an earlier gregor created the link, so update it: gregor mirror update old`)
		wantText(t, mirror.must(mirrorapi.Update, mirrorapi.LinkRequest{}), `"name":"_schemas"`)
		mirror.awaitValues(schemas, "a", "b", "c")
	})
}

func TestNeededTopicsAreCopied(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := startQueues(t), startQueues(t)
		for _, name := range []string{"t", "due", "g-sum-changelog", "g-2-sum-changelog", "other-sum-changelog", "unrelated"} {
			source.CreateTopic(name, 1)
		}
		source.CreateTopic("soon", 1, "gregor.deliver.to", "due")
		source.CreateTopic("timer", 1, "gregor.deliver.to", "soon")
		for _, group := range []string{"g", "g-2", "other"} {
			source.commit(group, 0)
		}
		source.CreateTopic("dlq.t", 1, "errors.deadletterqueue.group.enable", "true")
		source.CreateTopic("dlq.t.replayed", 1)
		source.MustAlter(kmsg.ConfigResourceTypeGroupConfig, "g-workers", kafkatest.Set("errors.deadletterqueue.topic.name", "dlq.t"))
		source.setShare("g-workers", 0)
		r := linkTo(source.broker.Addr())
		r.Groups = new("g|g-workers")
		wantText(t, mirror.must(mirrorapi.Create, r), `groups of the source are not copied: \"g-2\", \"other\"`)
		source.CreateTopic("g-new-repartition", 1)
		const want = "[dlq.t dlq.t.replayed due g-new-repartition g-sum-changelog soon t timer]"
		if got := fmt.Sprint(mirror.promoteUntil("").Topics); got != want {
			t.Errorf("promoted %s, want %s", got, want)
		}
	})
}
