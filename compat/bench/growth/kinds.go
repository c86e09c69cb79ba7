package main

import (
	"crypto/pbkdf2"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/compat/bench/raw"
)

// operation adds, changes or deletes the things with some numbers.
type operation func(t *trial, ids []int) error

// kind is a thing that accumulates.
type kind struct {
	name          string
	n             int // a multiple of 100
	settings      []string
	needsRegistry bool
	needsLogin    bool               // the console does, so setUp must be addAdmin
	setUp         func(*trial) error // may be nil

	add, change, remove operation                   // the last two are nil if Kafka has no such request
	addOne              operation                   // nil if add serves
	removeAll           func(t *trial, n int) error // nil if remove serves
}

// state is what the operations of a trial remember.
type state struct {
	registry string
	leader   atomic.Int32 // of the partition that is produced to
	segments []int64      // the base offsets of those that are not deleted
	conns    map[int]*raw.Conn
	expiring bool // the brokers run with the settings of expire
}

// shared is the topic of the kinds that need one.
const shared = "thing-0"

func kinds() []kind {
	sharedTopic := func(partitions int32, configs ...kmsg.CreateTopicsRequestTopicConfig) func(*trial) error {
		return func(t *trial) error { return t.createTopics([]int{0}, partitions, configs...) }
	}
	return []kind{
		{name: "topics", n: 1000, change: alterTopic, remove: deleteTopics,
			add: func(t *trial, ids []int) error { return t.createTopics(ids, 1) }},
		{name: "partitions", n: 1000, add: addPartitions, addOne: addPartition, change: appendRecord,
			removeAll: func(t *trial, n int) error {
				return t.inBulk(func() error { return deleteTopics(t, numbers(0, n/100)) })
			}},
		{name: "segments", n: 300, add: addSegments, change: appendRecord, remove: deleteSegments,
			setUp: sharedTopic(1, kmsg.CreateTopicsRequestTopicConfig{Name: "internal.segment.bytes", Value: new("4096")})},
		{name: "groups", n: 2000, setUp: sharedTopic(1), add: commitGroups, change: commitGroups,
			remove: func(t *trial, ids []int) error { return t.send(&kmsg.DeleteGroupsRequest{Groups: each(ids, name)}) }},
		{name: "offsets", n: 2000, add: commitOffsets, change: commitOffsets, remove: deleteOffsets,
			setUp: func(t *trial) error { return t.createTopics([]int{0}, int32((10*t.n+rounds*perRound)/offsetGroups+1)) }},
		{name: "producers", n: 2000, setUp: sharedTopic(1), add: produceAs(0), change: produceAs(1),
			removeAll: expire("producer.id.expiration.ms=1000", "producer.id.expiration.check.interval.ms=1000")},
		{name: "transactional ids", n: 1000, add: initProducers, change: initProducers,
			removeAll: expire("transactional.id.expiration.ms=1000",
				"transaction.remove.expired.transaction.cleanup.interval.ms=1000")},
		{name: "users", n: 2000, add: setUsers(4096), change: setUsers(8192), remove: deleteUsers},
		{name: "ACLs", n: 2000, add: allow(kmsg.ACLOperationRead), change: allow(kmsg.ACLOperationWrite), remove: deleteACLs,
			needsLogin: true, setUp: addAdmin, settings: []string{
				"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
				"super.users=User:ANONYMOUS;User:" + admin, "gregor.http.behind.tls.proxy=true",
			}},
		{name: "quotas", n: 2000, add: setQuotas(1e6), change: setQuotas(2e6), remove: setQuotas(0)},
		{name: "schemas", n: 200, needsRegistry: true, add: register("int"), change: register("long"), remove: deleteSubjects},
		{name: "connections", n: 500, add: connect, remove: hangUp,
			change: func(t *trial, ids []int) error { return t.conns[ids[0]].Versions() }},
	}
}

func name(id int) string { return fmt.Sprint("thing-", id) }

const timeoutMillis = 60_000

func (t *trial) createTopics(ids []int, partitions int32, configs ...kmsg.CreateTopicsRequestTopicConfig) error {
	return t.send(&kmsg.CreateTopicsRequest{TimeoutMillis: timeoutMillis, Topics: each(ids, func(id int) kmsg.CreateTopicsRequestTopic {
		return kmsg.CreateTopicsRequestTopic{
			Topic: name(id), NumPartitions: partitions, ReplicationFactor: int16(t.nodes), Configs: configs,
		}
	})})
}

func alterTopic(t *trial, ids []int) error {
	return t.send(&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name(ids[0]),
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "retention.ms", Value: new("86400000")}},
	}}})
}

func deleteTopics(t *trial, ids []int) error {
	return t.send(&kmsg.DeleteTopicsRequest{TimeoutMillis: timeoutMillis, TopicNames: each(ids, name),
		Topics: each(ids, func(id int) kmsg.DeleteTopicsRequestTopic { return kmsg.DeleteTopicsRequestTopic{Topic: new(name(id))} })})
}

// addPartitions creates topics of 100 partitions.
func addPartitions(t *trial, ids []int) error {
	return t.createTopics(numbers(ids[0]/100, len(ids)/100), 100)
}

// addPartition grows the first topic, which so has the same size at N and at 10 N.
func addPartition(t *trial, ids []int) error {
	count := 101 + ids[0] - t.n
	if ids[0] >= 10*t.n {
		count -= 9 * t.n
	}
	return t.send(&kmsg.CreatePartitionsRequest{
		TimeoutMillis: timeoutMillis, Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: shared, Count: int32(count)}},
	})
}

func batch(valueSize int) []byte {
	return raw.AppendBatch(nil, raw.Batch{Records: 1, ValueSize: valueSize, Timestamp: time.Now().UnixMilli()})
}

func appendRecord(t *trial, _ []int) error {
	_, err := t.produce(shared, batch(1))
	return err
}

// addSegments appends batches of more than half a segment, which leave room for a round of appendRecord.
func addSegments(t *trial, ids []int) error {
	for range ids {
		offset, err := t.produce(shared, batch(2100))
		if err != nil {
			return err
		}
		t.segments = append(t.segments, offset)
	}
	return nil
}

// deleteSegments deletes the oldest ones.
func deleteSegments(t *trial, ids []int) error {
	end := int64(-1) // the end of the log
	if t.segments = t.segments[len(ids):]; len(t.segments) > 0 {
		end = t.segments[0]
	}
	return t.send(&kmsg.DeleteRecordsRequest{TimeoutMillis: timeoutMillis, Topics: []kmsg.DeleteRecordsRequestTopic{
		{Topic: shared, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: end}}},
	}})
}

func (t *trial) commit(group, partition int) error {
	return t.send(&kmsg.OffsetCommitRequest{Group: name(group), Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
		{Topic: shared, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: int32(partition), LeaderEpoch: -1}}},
	}})
}

func commitGroups(t *trial, ids []int) error {
	return inParallel(ids, func(id int) error { return t.commit(id, 0) })
}

// offsetGroups is how many groups share the offsets, so that each has ten times as many at 10 N.
const offsetGroups = 50

func commitOffsets(t *trial, ids []int) error {
	return inParallel(ids, func(id int) error { return t.commit(id%offsetGroups, id/offsetGroups) })
}

func deleteOffsets(t *trial, ids []int) error {
	return inParallel(ids, func(id int) error {
		return t.send(&kmsg.OffsetDeleteRequest{Group: name(id % offsetGroups), Topics: []kmsg.OffsetDeleteRequestTopic{
			{Topic: shared, Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: int32(id / offsetGroups)}}},
		}})
	})
}

func produceAs(sequence int32) operation {
	return func(t *trial, ids []int) error {
		return inParallel(ids, func(id int) error {
			records := batch(1)
			raw.SetProducer(records, int64(id), sequence)
			_, err := t.produce(shared, records)
			return err
		})
	}
}

func initProducers(t *trial, ids []int) error {
	return inParallel(ids, func(id int) error {
		return t.send(&kmsg.InitProducerIDRequest{
			TransactionalID: new(name(id)), TransactionTimeoutMillis: timeoutMillis, ProducerID: -1, ProducerEpoch: -1,
		})
	})
}

// expire removes what no request deletes, by a restart with settings that make it expire.
func expire(settings ...string) func(*trial, int) error {
	return func(t *trial, _ int) error {
		t.expiring = true
		return t.restart(settings...)
	}
}

func setUsers(iterations int32) operation {
	return func(t *trial, ids []int) error {
		return t.send(&kmsg.AlterUserSCRAMCredentialsRequest{
			Upsertions: each(ids, func(id int) kmsg.AlterUserSCRAMCredentialsRequestUpsertion {
				return kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
					Name: name(id), Mechanism: 1, Iterations: iterations, Salt: []byte("salt"), SaltedPassword: make([]byte, 32),
				}
			}),
		})
	}
}

// admin is the name and the password of the user who reads the profiles.
const admin = "admin"

func addAdmin(t *trial) error {
	const iterations, salt = 4096, "salt"
	salted, err := pbkdf2.Key(sha256.New, admin, []byte(salt), iterations, sha256.Size)
	if err != nil {
		return err
	}
	return t.send(&kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
		{Name: admin, Mechanism: 1, Iterations: iterations, Salt: []byte(salt), SaltedPassword: salted},
	}})
}

func deleteUsers(t *trial, ids []int) error {
	return t.send(&kmsg.AlterUserSCRAMCredentialsRequest{
		Deletions: each(ids, func(id int) kmsg.AlterUserSCRAMCredentialsRequestDeletion {
			return kmsg.AlterUserSCRAMCredentialsRequestDeletion{Name: name(id), Mechanism: 1}
		}),
	})
}

func allow(op kmsg.ACLOperation) operation {
	return func(t *trial, ids []int) error {
		return t.send(&kmsg.CreateACLsRequest{Creations: each(ids, func(id int) kmsg.CreateACLsRequestCreation {
			return kmsg.CreateACLsRequestCreation{
				ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: name(id), ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
				Principal: "User:" + name(id), Host: "*", Operation: op, PermissionType: kmsg.ACLPermissionTypeAllow,
			}
		})})
	}
}

func deleteACLs(t *trial, ids []int) error {
	return t.send(&kmsg.DeleteACLsRequest{Filters: each(ids, func(id int) kmsg.DeleteACLsRequestFilter {
		return kmsg.DeleteACLsRequestFilter{
			ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: new(name(id)), ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
		}
	})})
}

// setQuotas removes the quotas if rate is 0.
func setQuotas(rate float64) operation {
	return func(t *trial, ids []int) error {
		return t.send(&kmsg.AlterClientQuotasRequest{Entries: each(ids, func(id int) kmsg.AlterClientQuotasRequestEntry {
			return kmsg.AlterClientQuotasRequestEntry{
				Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "client-id", Name: new(name(id))}},
				Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: rate, Remove: rate == 0}},
			}
		})})
	}
}

// register adds a version to subjects, each of which has schemas of its own.
func register(fieldType string) operation {
	return func(t *trial, ids []int) (err error) {
		for _, id := range ids {
			schema := fmt.Sprintf(`{"type":"record","name":"R%d","fields":[{"name":"f","type":%q}]}`, id, fieldType)
			if _, err := t.call("POST", t.registry, "/subjects/"+name(id)+"/versions", fmt.Sprintf(`{"schema":%q}`, schema)); err != nil {
				return err
			}
		}
		return nil
	}
}

func deleteSubjects(t *trial, ids []int) error {
	for _, id := range ids {
		if err := deleteSubject(t, "/subjects/"+name(id)); err != nil {
			return err
		}
	}
	return nil
}

// deleteSubject tries again for a while, because the other rows can starve a node until its leaders move.
func deleteSubject(t *trial, path string) error {
	const attempts, subjectNotFound = 10, `"error_code":40401`
	for attempt := 1; ; attempt++ {
		_, soft := t.call("DELETE", t.registry, path, "")
		_, hard := t.call("DELETE", t.registry, path+"?permanent=true", "")
		if hard == nil || attempt > 1 && strings.Contains(hard.Error(), subjectNotFound) {
			return nil
		}
		if attempt == attempts {
			return errors.Join(soft, hard)
		}
		time.Sleep(time.Second)
	}
}

func connect(t *trial, ids []int) error {
	for _, id := range ids {
		c, err := raw.Dial(t.cluster.Brokers[id%t.nodes].Addr)
		if err != nil {
			return err
		}
		t.conns[id] = c
		if err := c.Versions(); err != nil {
			return err
		}
	}
	return nil
}

func hangUp(t *trial, ids []int) (err error) {
	for _, id := range ids {
		if c := t.conns[id]; c != nil { // a restart has closed the others
			err = errors.Join(err, c.Close())
			delete(t.conns, id)
		}
	}
	return err
}
