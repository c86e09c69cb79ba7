package grouprecord_test

import (
	"bytes"
	"encoding/hex"
	"errors"
	"reflect"
	"strings"
	"testing"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
)

type value interface {
	grouprecord.Value
	Decode([]byte) error
}

func topicID() [16]byte { return [16]byte{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16} }

func partition(index int32) assignor.Partition {
	return assignor.Partition{Topic: topicID(), Index: index}
}

func partitions(indexes ...int32) assignor.Assignment {
	return assignor.Assignment{{Topic: topicID(), Partitions: indexes}}
}

// fromHex decodes text in which ID stands for the topic id.
func fromHex(t testing.TB, text string) []byte {
	id := topicID()
	b, err := hex.DecodeString(strings.ReplaceAll(text, "ID", hex.EncodeToString(id[:])))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

type sample struct {
	value value
	hex   string
}

// samples has the bytes that the message classes of Kafka 4.4.0 produce for each value.
func samples() []sample {
	a := []string{"a"}
	return append([]sample{
		{&grouprecord.ConsumerGroup{Epoch: 2, MetadataHash: 7}, "0000000000020100080000000000000007"},
		{&grouprecord.ConsumerGroup{Epoch: 2}, "00000000000200"},
		{&grouprecord.ConsumerMember{
			ClientID: "c", ClientHost: "/h", Topics: a, Regex: new(""), RebalanceTimeoutMillis: 9,
		}, "000000000263032f6802026101000000090001000100"},
		{&grouprecord.ConsumerMember{
			InstanceID: new("i"), RackID: new("r"), ClientID: "c", ClientHost: "/h", Topics: a, Regex: new(""),
			RebalanceTimeoutMillis: 9, Assignor: new("u"),
			Classic: &grouprecord.ClassicMember{
				SessionTimeoutMillis: 8,
				Protocols:            []grouprecord.ClassicProtocol{{Name: "range", Metadata: []byte{1, 2}}},
			},
		}, "0000026902720263032f68020261010000000902750100110100000008020672616e67650301020000"},
		{&grouprecord.TargetEpoch{Epoch: 2, Timestamp: 7}, "0000000000020100080000000000000007"},
		{&grouprecord.Target{Partitions: partitions(0, 1)}, "000002ID0300000000000000010000"},
		{&grouprecord.Current{
			Epoch: 3, PreviousEpoch: 2, State: grouprecord.UnrevokedPartitions,
			Assigned: partitions(0, 1), Pending: partitions(2),
			AssignedAt: map[assignor.Partition]int32{partition(0): 2, partition(1): 3, partition(2): 1},
		}, "000000000003000000020102ID03000000000000000101000903000000020000000302ID0200000002010005020000000100"},
		{&grouprecord.Regex{Topics: a, Version: 5, Timestamp: 7}, "00000202610000000000000005000000000000000700"},
		{&grouprecord.ShareGroup{Epoch: 2, MetadataHash: 7}, "000000000002000000000000000700"},
		{&grouprecord.ShareMember{ClientID: "c", ClientHost: "/h", Topics: a}, "0000000263032f6802026100"},
		{
			&grouprecord.ShareCurrent{Epoch: 3, PreviousEpoch: 2, Assigned: partitions(0, 1)},
			"000000000003000000020002ID0300000000000000010000",
		},
		{&grouprecord.SharePartitions{
			Initializing: []grouprecord.ShareTopic{{ID: topicID(), Name: "a", Partitions: []int32{1}}},
			Initialized:  []grouprecord.ShareTopic{{ID: topicID(), Name: "a", Partitions: []int32{0}}},
			Deleting:     []grouprecord.ShareTopic{{ID: topicID(), Name: "b"}},
		}, "000002ID026102000000010002ID026102000000000002ID02620000"},
	}, streamsSamples()...)
}

// zeroLike returns an empty value of the same type.
func zeroLike(v value) value { return reflect.New(reflect.TypeOf(v).Elem()).Interface().(value) }

func TestValuesAreKafkas(t *testing.T) {
	for _, s := range samples() {
		want := fromHex(t, s.hex)
		if got := s.value.Encode(); !bytes.Equal(got, want) {
			t.Errorf("%+v is encoded as %x, want %x", s.value, got, want)
		}
		got := zeroLike(s.value)
		err := got.Decode(want)
		clear(want) // the value must not refer to its input
		if err != nil || !reflect.DeepEqual(got, s.value) {
			t.Errorf("%s is decoded as %+v, %v; want %+v", s.hex, got, err, s.value)
		}
	}
}

func TestDamagedValuesAreRefused(t *testing.T) {
	for _, s := range samples() {
		whole := fromHex(t, s.hex)
		for n := range len(whole) {
			if err := zeroLike(s.value).Decode(whole[:n]); !errors.Is(err, group.ErrFormat) {
				t.Errorf("%T cut to %d of %d bytes: %v", s.value, n, len(whole), err)
			}
		}
		whole[1] = 1
		if err := zeroLike(s.value).Decode(whole); !errors.Is(err, group.ErrFormat) {
			t.Errorf("%T of a newer version: %v", s.value, err)
		}
	}
}

func TestCurrentWithoutAssignmentEpochs(t *testing.T) {
	var v grouprecord.Current
	if err := v.Decode(fromHex(t, "000000000003000000020002ID030000000100000000010001000100")); err != nil {
		t.Fatal(err)
	}
	if !v.Assigned.Equal(partitions(0, 1)) || v.AssignmentEpoch(partition(0)) != 3 {
		t.Errorf("got %+v, want partitions 0 and 1 at the member's epoch", v)
	}
}

func TestKeys(t *testing.T) {
	for text, want := range map[string]grouprecord.Key{
		"000300026731":       {Type: grouprecord.ConsumerGroupType, Group: "g1"},
		"000500026731000141": {Type: grouprecord.ConsumerMemberType, Group: "g1", Name: "A"},
		"001000026731000141": {Type: grouprecord.ConsumerRegexType, Group: "g1", Name: "A"},
		"000f00026731":       {Type: grouprecord.SharePartitionsType, Group: "g1"},
		"001100026731":       {Type: 17, Group: "g1"},
	} {
		b := fromHex(t, text)
		if got, err := grouprecord.ParseKey(b); got != want || err != nil || !bytes.Equal(want.Encode(), b) {
			t.Errorf("%s is read as %+v, %v; want %+v, which is encoded as %x", text, got, err, want, want.Encode())
		}
		if _, err := grouprecord.ParseKey(b[:len(b)-1]); !errors.Is(err, group.ErrFormat) {
			t.Errorf("%s cut short: %v", text, err)
		}
	}
}

// Whatever can be decoded has an encoding that survives another round trip.
func FuzzDecode(f *testing.F) {
	all := samples()
	for i, s := range all {
		f.Add(uint8(i), fromHex(f, s.hex))
	}
	f.Fuzz(func(t *testing.T, kind uint8, b []byte) {
		_, _ = grouprecord.ParseKey(b)
		first := zeroLike(all[int(kind)%len(all)].value)
		if first.Decode(b) != nil {
			return
		}
		second := zeroLike(first)
		if err := second.Decode(first.Encode()); err != nil || !bytes.Equal(first.Encode(), second.Encode()) {
			t.Errorf("%+v becomes %+v, %v", first, second, err)
		}
	})
}
