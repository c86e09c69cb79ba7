//go:build simulation

package simulation

import (
	"io/fs"
	"maps"
	"os"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/internal/config"
	"gregor/internal/testkit/seedtest"
)

// omission is why the keys that match some patterns of path.Match are not drawn.
type omission struct{ reason, patterns string }

func brokerExcuses() []omission {
	return []omission{
		{"the setup sets it", `broker.rack log.dirs listeners advertised.listeners node.id gregor.cluster gregor.remote.url
			gregor.remote.backup replica.selector.class`},
		{"it is the default of a topic key, which is drawn or excused", `log.cleanup.policy log.retention.bytes
			log.retention.hours log.retention.minutes log.retention.ms log.roll.* log.segment.* log.index.* log.preallocate
			log.flush.interval.* log.flush.scheduler.* log.local.* log.remote.copy.* log.message.* compression.*
			log.cleaner.delete.retention.ms log.cleaner.m* message.max.bytes max.decompressed.message.bytes
			min.insync.replicas unclean.leader.election.enable`},
		{"it is about identity, addresses or connections", `advertised.* broker.id* reserved.broker.max.id host.name port
			listener.* inter.broker.* log.dir metadata.log.dir gregor.cluster.address gregor.advertise.* connection*
			max.connection* socket.*`},
		{"it is about security", `ssl.* sasl.* gregor.ssl.* gregor.sasl.* authorizer.* allow.everyone.* super.users
			delegation.* password.* security.* config.providers gregor.jaas.* gregor.kerberos.* gregor.initial.*
			gregor.require.* gregor.security.* gregor.cluster.reset.password gregor.mirror.aws.*`},
		{"it is about tools, monitoring or the registry", `gregor.http.* gregor.metrics.* gregor.pprof.* gregor.registry.*
			gregor.apply.* gregor.dev.mode gregor.allow.* telemetry.* max.request.partition.size.limit`},
		{"ZooKeeper is not simulated", `zookeeper.* gregor.zookeeper.*`},
		{"it gives up a promise that the checks hold the brokers to", `gregor.fast.boot gregor.data.temporary
			log.cleaner.enable delete.topic.enable transaction.partition.verification.enable`},
		{"the simulated disks have a size of their own", `gregor.disk.capacity.bytes`},
		{"every topic is created by request, with its partitions and replicas", `auto.create.topics.enable num.partitions
			default.replication.factor`},
		{"the checks expect three replicas of the internal topics", `*.replication.factor *.min.isr`},
		{"it acts after hours or days", `offsets.retention.* producer.id.expiration.* transactional.id.expiration.ms
			transaction.remove.*`},
		{"it is about the membership of groups, which has simulations of its own", `group.consumer.* group.streams.*
			group.m* group.initial.* group.coordinator.* group.share.m* group.share.assign* group.share.heartbeat.*
			group.share.session.* group.share.initialize.* offset.metadata.max.bytes`},
		{"a queue must not give up a record, so each group sets the highest limit", `group.share.delivery.count.limit`},
		{"it is a timeout or a retry, which the faults exceed at its default", `*.retry.backoff.* *.write.timeout.ms
			offsets.commit.timeout.ms controlled.shutdown.max.retries remote.list.offsets.* transaction.max.timeout.ms
			transaction.abort.* gregor.auto.balance.interval.ms`},
		{"no action throttles moves or the store yet", `*.quota.* *.throttled.rate
			remote.log.manager.fetch.max.bytes.per.second`},
		{"no workload has an archive, dead letters of its own or two-phase commits yet", `gregor.archive.*
			errors.deadletterqueue.* transaction.two.phase.*`},
		{"no action restores single topics or cordons a disk yet", `gregor.backup.restore.* gregor.backup.scope cordoned.log.dirs`},
		{"it sizes what a small cluster does not fill", `gregor.memory.limit.bytes remote.log.reader.max.pending.tasks
			remote.log.manager.expiration.*`},
		{"gregor.remote.url replaces it", `remote.log.storage.*`},
	}
}

func topicExcuses() []omission {
	return []omission{
		{"the setup or a workload sets it", `cleanup.policy min.insync.replicas remote.storage.enable message.timestamp.type
			gregor.deliver.to`},
		{"the application sets it", `gregor.deliver.headers gregor.retention.groups errors.deadletterqueue.*
			gregor.*.schema.validation gregor.*.subject.name.strategy`},
		{"only the broker's own commands set it", `gregor.mirror* gregor.restoring`},
		{"it only refuses requests", `max.message.bytes max.decompressed.message.bytes message.timestamp.*.max.ms
			gregor.read.enabled gregor.write.enabled message.downconversion.enable`},
		{"it changes only the size of a batch", `compression.*.level`},
		{"the old formats have neither headers nor replication", `message.format.version`},
		{"its times are further apart than a run is long", `gregor.retention.schedule`},
		{"no workload has an archive or throttled moves yet", `gregor.archive *.throttled.replicas`},
		{"no action turns tiering off yet", `remote.log.copy.disable remote.log.delete.on.disable`},
		{"it is another name of segment.bytes", `internal.segment.bytes`},
	}
}

func TestEveryKeyIsDrawnOrExcused(t *testing.T) {
	server, _, err := config.NewServer()
	if err != nil {
		t.Fatal(err)
	}
	checkKeys(t, "broker", server.DescribeBroker(nil), brokerKeys(), brokerExcuses())
	var ofTopics []config.Entry // DescribeTopic would leave out the hidden keys, which are all of gregor's own
	for _, key := range config.AllTopicKeys() {
		ofTopics = append(ofTopics, config.Entry{Name: key.Name()})
	}
	checkKeys(t, "topic", ofTopics, topicKeys(), topicExcuses())
}

func checkKeys(t *testing.T, kind string, declared []config.Entry, drawn []drawnKey, excuses []omission) {
	for _, key := range declared {
		isDrawn := slices.ContainsFunc(drawn, func(k drawnKey) bool { return k.name == key.Name })
		isExcused := slices.ContainsFunc(excuses, func(e omission) bool {
			return slices.ContainsFunc(strings.Fields(e.patterns), func(pattern string) bool {
				matches, _ := path.Match(pattern, key.Name)
				return matches
			})
		})
		if !isDrawn && !isExcused && config.WithoutEffect(key.Name) == "" {
			t.Errorf("the simulation does not draw the %s key %s. Add it to %[1]sKeys, or to %[1]sExcuses", kind, key.Name)
		}
	}
}

func TestDrawnValuesAreAllowed(t *testing.T) {
	for _, key := range brokerKeys() {
		for value := range strings.FieldsSeq(key.values) {
			_, report, err := config.NewServer(config.Layer{Values: map[string]string{key.name: value}})
			if err != nil || len(report.Notes) > 0 {
				t.Errorf("the broker key %s=%s is unknown or refused: %v", key.name, value, err)
			}
		}
	}
	for _, key := range topicKeys() {
		for value := range strings.FieldsSeq(key.values) {
			if err := config.ValidateTopic(map[string]string{key.name: value}); err != nil {
				t.Error(err)
			}
		}
	}
}

func TestSeedsDrawEveryFaultActionAndKey(t *testing.T) {
	missing := map[string]bool{}
	for _, f := range allFaults() {
		missing[f.name] = true
	}
	for _, name := range slices.Concat(survivedAlone(), lastingFaults()) {
		delete(missing, name) // a pinned draw has it
	}
	for _, a := range actions() {
		missing[a.name] = true
	}
	for _, key := range slices.Concat(brokerKeys(), topicKeys()) {
		missing[key.name] = true
	}
	for seed := range uint64(2000) {
		d := newDraw(seed, nil)
		maps.DeleteFunc(missing, func(name string, _ bool) bool {
			return slices.Contains(d.faults, name) || slices.Contains(d.actions, name) || d.settings[name] != "" ||
				d.topics[0].settings[name] != "" || d.disaster == name
		})
	}
	if len(missing) > 0 {
		t.Errorf("no seed draws %q", slices.Sorted(maps.Keys(missing)))
	}
}

func TestAllThresholdsAreListed(t *testing.T) {
	call := regexp.MustCompile(`invariants\.Threshold(?:\[\w+\])?\("([^"]*)"`)
	names := map[string]bool{}
	module := os.DirFS("../../../..")
	for _, top := range []string{"broker", "internal", "log", "wire"} {
		err := fs.WalkDir(module, top, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") {
				return err
			}
			source, err := fs.ReadFile(module, name)
			for _, match := range call.FindAllSubmatch(source, -1) {
				names[string(match[1])] = true
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if used := slices.Sorted(maps.Keys(names)); !slices.Equal(used, thresholds()) {
		t.Errorf("the broker has the thresholds %q, but the function thresholds lists %q", used, thresholds())
	}
}

func TestASeedDrawsTheSameRun(t *testing.T) {
	seed := seedtest.One(t)
	if first, second := newDraw(seed, nil), newDraw(seed, nil); !reflect.DeepEqual(first, second) {
		t.Errorf("seed %d draws %q, and then %q", seed, first.describe(), second.describe())
	}
}
